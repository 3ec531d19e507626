#include <doctest/doctest.h>

#include <string>

#include "server/call/family.h"
#include "server/commands/docs/argument_doc.h"
#include "server/commands/docs/doc_replies.h"

namespace server::commands {
namespace {

TEST_CASE("command docs: the notation gives names, types, keywords and versions") {
  const auto parsed =
      ParseArgumentDocs("to:key#1 [when(NX|EX=seconds:integer@2.6.12)] ==equal:pure-token");
  REQUIRE(parsed.size() == 3);
  CHECK(parsed[0].type == "key");
  CHECK(parsed[0].key_spec_index == 1);
  CHECK(parsed[1].optional);
  CHECK(parsed[1].type == "oneof");
  REQUIRE(parsed[1].arguments.size() == 2);
  CHECK(parsed[1].arguments[0].name == "nx");
  CHECK(parsed[1].arguments[1].token == "EX");
  CHECK(parsed[1].arguments[1].since == "2.6.12");
  CHECK(parsed[2].token == "=");
}

TEST_CASE("command docs: HELP shows choices, options and repetitions") {
  const auto shown = [](std::string_view notation) {
    return FormatArgumentDocs(ParseArgumentDocs(notation));
  };
  CHECK(shown("key mode(ON|OFF) [when(NX|XX)]") == "<key> (ON|OFF) [NX|XX]");
  CHECK(shown("pair(a b)...") == "<a> <b> [<a> <b> ...]");
  CHECK(shown("[ID=id...] GET=p...+") == "[ID <id> [<id> ...]] GET <p> [GET <p> ...]");
}

TEST_CASE("command docs: every row has one entry that parses, and no entry is left over") {
  size_t rows = 0;
  for (const Command* row : AllCommands()) {
    CAPTURE(row->name);
    std::string out;
    resp::Writer writer(out, 3);
    ReplyDocs(writer, *row);
    CHECK(out.find(row->summary) != std::string::npos);
    rows += 1 + row->subcommands.size();
  }
  for (const Family* family : AllFamilies()) rows -= family->docs().size();
  CHECK(rows ==
        KeyDocs().size() + CollectionDocs().size() + SortedSetDocs().size() + ServerDocs().size());
}

}  // namespace
}  // namespace server::commands
