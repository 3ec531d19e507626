#include "tests/simulation/linearizability/model.h"

#include <doctest/doctest.h>

#include <sstream>

namespace {

using linearizability::Command;
using linearizability::FingerprintOf;
using linearizability::State;

Command Words(const std::string& line) {
  std::istringstream stream(line);
  Command command;
  for (std::string word; stream >> word;) command.push_back(word);
  return command;
}

// One object, on which commands run one after the other.
class Key {
 public:
  std::string operator()(const std::string& line) {
    const Command command = Words(line);
    REQUIRE(linearizability::IsKnown(command));
    const State before = state_;
    const std::string reply = linearizability::Reply(command, state_);
    REQUIRE(state_ == before);
    linearizability::Apply(command, state_);
    if (linearizability::IsRead(command)) REQUIRE(state_ == before);
    return reply;
  }

 private:
  State state_;
};

}  // namespace

TEST_CASE("model: strings answer as Redis does") {
  Key key;
  CHECK(key("GET") == "(nil)");
  CHECK(key("SET a XX") == "(nil)");
  CHECK(key("SET a NX") == "OK");
  CHECK(key("SET b NX") == "(nil)");
  CHECK(key("SET b XX") == "OK");
  CHECK(key("GETSET c") == "b");
  CHECK(key("SETNX d") == "0");
  CHECK(key("APPEND de") == "3");
  CHECK(key("GET") == "cde");
  CHECK(key("INCR") == "(error)");
  CHECK(key("TYPE") == "string");
  CHECK(key("DEL") == "1");
  CHECK(key("DEL") == "0");
  CHECK(key("EXISTS") == "0");
  CHECK(key("GETSET c") == "(nil)");
}

TEST_CASE("model: counters answer as Redis does") {
  Key key;
  CHECK(key("INCR") == "1");
  CHECK(key("INCRBY 5") == "6");
  CHECK(key("DECRBY 8") == "-2");
  CHECK(key("DECR") == "-3");
  CHECK(key("GET") == "-3");
  CHECK(key("SET 9223372036854775807") == "OK");
  CHECK(key("INCR") == "(error)");
  CHECK(key("GET") == "9223372036854775807");
}

TEST_CASE("model: lists answer as Redis does") {
  Key key;
  CHECK(key("LRANGE") == "");
  CHECK(key("LPOP") == "(nil)");
  CHECK(key("EXISTS") == "0");
  CHECK(key("RPUSH a b") == "2");
  CHECK(key("LPUSH c d") == "4");
  CHECK(key("LRANGE") == "d,c,a,b");
  CHECK(key("GET") == "(error)");
  CHECK(key("SADD x") == "(error)");
  CHECK(key("RPOP") == "b");
  CHECK(key("LPOP") == "d");
  CHECK(key("LLEN") == "2");
  CHECK(key("LPOP") == "c");
  CHECK(key("LPOP") == "a");
  CHECK(key("TYPE") == "none");
}

TEST_CASE("model: sets answer as Redis does") {
  Key key;
  CHECK(key("SREM a") == "0");
  CHECK(key("TYPE") == "none");
  CHECK(key("SADD b a b") == "2");
  CHECK(key("SADD b c") == "1");
  CHECK(key("SMEMBERS") == "a,b,c");
  CHECK(key("SISMEMBER c") == "1");
  CHECK(key("SISMEMBER d") == "0");
  CHECK(key("LPOP") == "(error)");
  CHECK(key("SREM a b x") == "2");
  CHECK(key("SCARD") == "1");
  CHECK(key("SREM c") == "1");
  CHECK(key("EXISTS") == "0");
}

TEST_CASE("model: a bank moves money") {
  Key key;
  CHECK(key("OPEN x 10 y 0") == "OK");
  CHECK(key("TRANSFER x y 3") == "7,3");
  CHECK(key("TRANSFER x y 8 CHECKED") == "refused");
  CHECK(key("TRANSFER x y 8") == "-1,11");
  CHECK(key("TRANSFER x x 8") == "-1,-1");
  CHECK(key("BALANCES y x z") == "11,-1,(nil)");
  CHECK(key("BALANCES") == "-1,11");
  const Command transfer = Words("TRANSFER x y 1 CHECKED");
  CHECK(linearizability::Agrees(transfer, "1,2", "OK"));
  CHECK_FALSE(linearizability::Agrees(transfer, "refused", "OK"));
  CHECK_FALSE(linearizability::Agrees(transfer, "1,2", "refused"));
}

TEST_CASE("model: what it does not know it says it does not know") {
  for (const char* line : {"", "FOO", "GET x", "SET", "SET a EX", "INCRBY", "INCRBY x", "OPEN x",
                           "OPEN x y", "TRANSFER a b", "TRANSFER a b x", "TRANSFER a b 1 MAYBE",
                           "DECRBY -9223372036854775808", "get"}) {
    CAPTURE(line);
    CHECK_FALSE(linearizability::IsKnown(Words(line)));
  }
}

TEST_CASE("model: states that differ have different fingerprints") {
  std::vector<State> states;
  for (const char* lines : {"DEL", "SET ab", "RPUSH ab", "RPUSH a b", "RPUSH b a", "SADD ab",
                            "SADD a b", "OPEN a 1", "OPEN a 2", "OPEN b 1", "SET 1:a"}) {
    states.emplace_back();
    linearizability::Apply(Words(lines), states.back());
  }
  for (size_t i = 0; i < states.size(); ++i) {
    for (size_t j = 0; j < states.size(); ++j) {
      const bool same = FingerprintOf(states[i]) == FingerprintOf(states[j]);
      CHECK(same == (i == j));
    }
  }
}
