#include "tests/simulation/linearizability/history_text.h"

#include <doctest/doctest.h>

namespace {

using linearizability::History;
using linearizability::Operation;
using linearizability::Outcome;
using linearizability::ParsedHistory;
using linearizability::ParseText;
using linearizability::ToText;

std::string ErrorOf(const std::string& text) { return ParseText(text).error; }

}  // namespace

TEST_CASE("history text: what is written is read back, whatever bytes are in it") {
  std::string bytes;
  for (int byte = 0; byte < 256; ++byte) bytes += static_cast<char>(byte);
  const History history = {
      {.client = 3,
       .invoked = -5,
       .returned = 9,
       .object = bytes,
       .command = {"SET", bytes, ""},
       .outcome = Outcome::kDone,
       .reply = bytes},
      {.client = 4,
       .invoked = 7,
       .object = "",
       .command = {"GET"},
       .outcome = Outcome::kUnknown,
       .reply = ""},
      {.invoked = 7,
       .object = "-",
       .command = {"GET"},
       .outcome = Outcome::kNotExecuted,
       .reply = ""},
      {.invoked = 7,
       .returned = 8,
       .object = "%",
       .command = {"-"},
       .outcome = Outcome::kDone,
       .reply = "-"},
      {.invoked = 7,
       .returned = 8,
       .object = "#",
       .command = {"%41"},
       .outcome = Outcome::kDone,
       .reply = ""},
  };
  const ParsedHistory parsed = ParseText(ToText(history));
  REQUIRE(parsed.error == "");
  REQUIRE(parsed.history.size() == history.size());
  for (size_t i = 0; i < history.size(); ++i) {
    CAPTURE(i);
    CHECK(parsed.history[i].client == history[i].client);
    CHECK(parsed.history[i].invoked == history[i].invoked);
    CHECK(parsed.history[i].returned == history[i].returned);
    CHECK(parsed.history[i].object == history[i].object);
    CHECK(parsed.history[i].command == history[i].command);
    CHECK(parsed.history[i].outcome == history[i].outcome);
    CHECK(parsed.history[i].reply == history[i].reply);
  }
}

TEST_CASE("history text: a line is what its description says") {
  const Operation operation{.client = 3,
                            .invoked = 1200,
                            .returned = 1530,
                            .object = "{b}reg:1",
                            .command = {"SET", "a b", ""},
                            .outcome = Outcome::kDone,
                            .reply = "OK"};
  CHECK(ToLine(operation) == "3 1200 1530 done {b}reg:1 OK SET a%20b %\n");
}

TEST_CASE("history text: comments and empty lines say nothing") {
  CHECK(ParseText("# a comment\n\n1 2 3 done k v GET\n").history.size() == 1);
}

TEST_CASE("history text: a bad line is named, not skipped") {
  CHECK(ErrorOf("1 2 3 done k v GET\n1 2 3 done k v GE") == "line 2: has no end");
  CHECK(ErrorOf("1 2 3 done k v\n") == "line 1: fewer than 7 fields");
  CHECK(ErrorOf("x 2 3 done k v GET\n") == "line 1: client is not a number");
  CHECK(ErrorOf("1 2x 3 done k v GET\n") == "line 1: invoked is not a number");
  CHECK(ErrorOf("1 2 - done k v GET\n") == "line 1: returned is not a number");
  CHECK(ErrorOf("1 2 3 maybe k v GET\n") == "line 1: no such outcome");
  CHECK(ErrorOf("1 2 3 unknown k - GET\n") == "line 1: returned and reply must be \"-\"");
  CHECK(ErrorOf("1 2 3 done k%4 v GET\n") == "line 1: object is badly escaped");
  CHECK(ErrorOf("1 2 3 done k %zz GET\n") == "line 1: reply is badly escaped");
  CHECK(ErrorOf("1 2 3 done k v GET \n") == "line 1: command is badly escaped");
}
