#include <doctest/doctest.h>

#include <set>
#include <string>
#include <vector>

#include "server/call/command.h"
#include "server/call/key_positions.h"

namespace server {
namespace {

using Args = std::vector<std::string_view>;

std::vector<std::string_view> KeysOf(const Args& args) {
  const Command* row = FindCommand(args[0]);
  std::vector<std::string_view> keys;
  const bool found = ForEachKey(*row, args, [&keys](std::string_view key) { keys.push_back(key); });
  if (!found) keys = {"<invalid>"};
  return keys;
}

TEST_CASE("command table: every row is found by its name in any case") {
  std::set<std::string_view> names;
  for (const Command* row : AllCommands()) {
    CAPTURE(row->name);
    CHECK(names.insert(row->name).second);
    CHECK((FindCommand(row->name) == row));
    std::string upper(row->name);
    for (char& c : upper) c = static_cast<char>(c >= 'a' && c <= 'z' ? c - 32 : c);
    CHECK((FindCommand(upper) == row));
    for (const Command& subcommand : row->subcommands) {
      CAPTURE(subcommand.name);
      const std::string_view own = subcommand.name.substr(row->name.size() + 1);
      CHECK((FindSubcommand(*row, own) == &subcommand));
    }
  }
}

void CheckTraits(const Command& row) {
  CAPTURE(row.name);
  const auto is_one_of = [&row](const std::set<Verb>& verbs) { return verbs.contains(row.verb()); };
  CHECK(row.Has(kScripting) == (row.group == "scripting"));
  CHECK(row.Has(kKeepsCaching) == row.name.starts_with("client|"));
  CHECK((row.verb() == Verb::kManageFunctions) == row.name.starts_with("function|"));
  CHECK(row.Has(kAllowSentinel) >= (row.group == "sentinel"));
  CHECK(row.Has(kAllowSubscribed) >= row.name.ends_with("subscribe"));
  CHECK(IsScript(row) == is_one_of({Verb::kRunSource, Verb::kRunDigest, Verb::kRunFunction}));
  // Verbs steer the routing of clients' commands on keys.
  CHECK((row.Has(kAllKeys) && !IsInternal(row) && row.session == nullptr) ==
        is_one_of({Verb::kCountKeys, Verb::kListKeys, Verb::kScanKeys, Verb::kPickKey,
                   Verb::kFlushDatabase, Verb::kFlushAll, Verb::kSwapDatabases}));
  if (row.Has(kBlocking) && row.handler != nullptr) {
    CHECK(is_one_of({Verb::kListPop, Verb::kListMove, Verb::kSortedSetPop, Verb::kStreamRead,
                     Verb::kGroupRead, Verb::kLeaseKey}));
  }
  for (const Command& subcommand : row.subcommands) CheckTraits(subcommand);
}

TEST_CASE("command table: every member of a family has the family's traits") {
  for (const Command* row : AllCommands()) CheckTraits(*row);
}

void CheckHandlers(const Command& row) {
  CAPTURE(row.name);
  const bool on_partition = row.handler != nullptr;
  const bool in_session = row.session != nullptr;
  // Only a container may have neither: dispatch runs its subcommands, and refuses anything else.
  const bool runs = on_partition || in_session;
  CHECK((runs || !row.subcommands.empty()));
  // Admission depends on these flags.
  const bool tells_access = (row.flags & (kWrite | kRead | kMayWrite)) != 0;
  CHECK((tells_access || !on_partition || in_session));
  for (const Command& subcommand : row.subcommands) CheckHandlers(subcommand);
}

TEST_CASE("command table: a row runs in one place, and on a partition it reads or writes") {
  for (const Command* row : AllCommands()) CheckHandlers(*row);
}

TEST_CASE("command table: other names are not found") {
  for (const std::string_view name :
       {"", "ge", "gett", "get ", "g\x45T\x01", "GE\x34", "nosuchcommand",
        "a name much longer than that of any command there is"}) {
    CAPTURE(name);
    CHECK((FindCommand(name) == nullptr));
  }
  CHECK((FindSubcommand(*FindCommand("object"), "nothing") == nullptr));
}

TEST_CASE("command table: keys are told by first, last and step, or by their count") {
  CHECK(KeysOf({"get", "a"}) == Args{"a"});
  CHECK(KeysOf({"del", "a", "b", "c"}) == Args{"a", "b", "c"});
  CHECK(KeysOf({"mset", "a", "1", "b", "2"}) == Args{"a", "b"});
  CHECK(KeysOf({"lmove", "a", "b", "left", "right"}) == Args{"a", "b"});
  CHECK(KeysOf({"dbsize"}).empty());
  CHECK(KeysOf({"sintercard", "2", "a", "b", "limit", "1"}) == Args{"a", "b"});
  CHECK(KeysOf({"sintercard", "3", "a", "b"}) == Args{"<invalid>"});
  CHECK(KeysOf({"sintercard", "x", "a", "b"}) == Args{"<invalid>"});
}

}  // namespace
}  // namespace server
