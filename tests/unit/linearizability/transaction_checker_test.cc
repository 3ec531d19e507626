#include "tests/simulation/linearizability/transaction_checker.h"

#include <doctest/doctest.h>

#include <map>

#include "tests/simulation/linearizability/exchange.h"
#include "tests/simulation/random.h"

namespace linearizability {
namespace {

using Found = Anomaly::Kind;

ListAccess Appends(std::string key, uint64_t element) { return {std::move(key), element}; }
ListAccess Reads(std::string key, std::vector<uint64_t> list) {
  return {.key = std::move(key), .read = std::move(list)};
}

// It overlaps all others of its kind in time.
Transaction Concurrent(std::vector<ListAccess> accesses, Outcome outcome = Outcome::kDone) {
  return {.invoked = 0, .returned = 10, .outcome = outcome, .accesses = std::move(accesses)};
}
Transaction At(int64_t time, std::vector<ListAccess> accesses) {
  return {time, time + 1, Outcome::kDone, std::move(accesses)};
}

std::vector<Found> AnomaliesOf(const TransactionHistory& history) {
  std::vector<Found> kinds;
  for (const Anomaly& anomaly : CheckTransactions(history)) kinds.push_back(anomaly.kind);
  return kinds;
}

// Runs random transactions one by one, and widens their intervals around those moments.
TransactionHistory SerialHistory(sim::Random& random) {
  std::map<std::string, std::vector<uint64_t>> lists;
  TransactionHistory history;
  uint64_t element = 0;
  for (int64_t time = 100; time < 400; ++time) {
    Transaction transaction{.invoked = time - static_cast<int64_t>(random.Below(20)),
                            .returned = time + static_cast<int64_t>(random.Below(20)),
                            .outcome = static_cast<Outcome>(random.Below(3))};
    const bool runs = transaction.outcome == Outcome::kDone ||
                      (transaction.outcome == Outcome::kUnknown && random.Percent(50));
    for (uint64_t count = random.Between(1, 4); count > 0; --count) {
      const std::string key = std::to_string(random.Below(4));
      const bool reads = random.Percent(50);
      transaction.accesses.push_back(reads ? Reads(key, lists[key]) : Appends(key, ++element));
      if (!reads && runs) lists[key].push_back(element);
    }
    history.insert(history.begin() + static_cast<int64_t>(random.Below(history.size() + 1)),
                   transaction);
  }
  return history;
}

RespValue TextReply(std::string text) { return {RespValue::Kind::kText, std::move(text)}; }
RespValue ArrayReply(RespValues elements) {
  return {RespValue::Kind::kArray, "", std::move(elements)};
}

}  // namespace

TEST_CASE("transactions: a serial execution has no anomaly") {
  for (const uint64_t seed : sim::Seeds(30)) {
    CAPTURE(seed);
    sim::Random random(seed);
    CHECK(AnomaliesOf(SerialHistory(random)).empty());
  }
}

TEST_CASE("transactions: each kind of dependency cycle is found") {
  const std::map<std::string, TransactionHistory> histories = {
      {"dirty write",
       {Concurrent({Appends("x", 1), Appends("y", 2)}),
        Concurrent({Appends("x", 3), Appends("y", 4)}),
        At(20, {Reads("x", {1, 3}), Reads("y", {4, 2})})}},
      {"intermediate read",
       {Concurrent({Appends("x", 1), Appends("x", 2)}), Concurrent({Reads("x", {1})})}},
      {"circular information flow",
       {Concurrent({Appends("x", 1), Reads("y", {2})}),
        Concurrent({Appends("y", 2), Reads("x", {1})})}},
      {"read skew",
       {Concurrent({Appends("x", 1), Appends("y", 2)}),
        Concurrent({Reads("x", {1}), Reads("y", {})})}},
      {"write skew",
       {Concurrent({Reads("x", {}), Appends("y", 1)}),
        Concurrent({Reads("y", {}), Appends("x", 2)})}},
      {"lost update",
       {Concurrent({Reads("x", {}), Appends("x", 1)}),
        Concurrent({Reads("x", {}), Appends("x", 2)}), At(20, {Reads("x", {1, 2})})}},
      {"long fork",
       {Concurrent({Appends("x", 1)}), Concurrent({Appends("y", 2)}),
        Concurrent({Reads("x", {1}), Reads("y", {})}),
        Concurrent({Reads("x", {}), Reads("y", {2})})}},
      {"stale read", {At(0, {Appends("x", 1)}), At(2, {Appends("y", 2)}), At(4, {Reads("x", {})})}},
      {"read from the future", {At(0, {Reads("x", {1})}), At(2, {Appends("x", 1)})}},
      {"half a transaction of unknown outcome",
       {Concurrent({Appends("x", 1), Appends("y", 2)}, Outcome::kUnknown),
        At(20, {Reads("x", {1})}), At(30, {Reads("y", {})})}},
  };
  for (const auto& entry : histories) {
    CAPTURE(entry.first);
    CHECK(AnomaliesOf(entry.second) == std::vector{Found::kCycle});
  }
}

TEST_CASE("transactions: one of unknown outcome may run late or never") {
  const Transaction unknown = Concurrent({Appends("x", 1)}, Outcome::kUnknown);
  CHECK(AnomaliesOf({unknown, At(20, {Reads("x", {})})}).empty());
  CHECK(AnomaliesOf({unknown, At(20, {Reads("x", {})}), At(30, {Reads("x", {1})})}).empty());
}

TEST_CASE("transactions: impossible lists are found") {
  const Transaction one = Concurrent({Appends("x", 1)});
  const Transaction two = Concurrent({Appends("x", 2)});
  const auto read = [](std::vector<uint64_t> list) { return Concurrent({Reads("x", list)}); };
  CHECK(AnomaliesOf({one, two, read({1, 2}), read({2})}) == std::vector{Found::kDivergentReads});
  CHECK(AnomaliesOf({one, read({1, 7})}) == std::vector{Found::kUnknownElement});
  CHECK(AnomaliesOf({one, read({1, 1})}) == std::vector{Found::kDuplicateElement});
  CHECK(AnomaliesOf({Concurrent({Appends("x", 1)}, Outcome::kNotExecuted), read({1})}) ==
        std::vector{Found::kAbortedRead});
}

TEST_CASE("transactions: replies must agree with the transaction's own appends") {
  const std::vector internal = {Found::kInternal};
  CHECK(AnomaliesOf({Concurrent({Appends("x", 1), Reads("x", {})})}) == internal);
  CHECK(AnomaliesOf({Concurrent({Reads("x", {1}), Appends("x", 1)})}) == internal);
  CHECK(AnomaliesOf({Concurrent({Appends("x", 1), Appends("x", 2), Reads("x", {2, 1})})}) ==
        internal);
  CHECK(AnomaliesOf({Concurrent({{.key = "x", .appended = 1, .length = 2}, Reads("x", {1})})}) ==
        internal);
}

TEST_CASE("transactions: a bank's total must be zero") {
  const auto audit = [](const std::string& second) {
    Exchange exchange({.body = {{"MGET", "a", "b", "c"}}, .summed = 1});
    exchange.OnReplies({ArrayReply({TextReply("-5"), TextReply(second), {}})});
    return AnomaliesOf({exchange.transaction()});
  };
  CHECK(audit("5").empty());
  CHECK(audit("4") == std::vector{Found::kWrongTotal});
  CHECK(audit("five") == std::vector{Found::kUnexpectedReply});
}

TEST_CASE("transactions: an error says whether the transaction may have run") {
  const auto answered = [](const std::string& error) {
    Exchange exchange({.body = {{"RPUSH", "x", "1"}}, .accesses = {Appends("x", 1)}});
    exchange.OnReplies({{RespValue::Kind::kError, error}});
    return AnomaliesOf({exchange.transaction(), At(20, {Reads("x", {1})})});
  };
  CHECK(answered("UNCERTAIN maybe").empty());
  CHECK(answered("TRYAGAIN not executed") == std::vector{Found::kAbortedRead});
  CHECK(answered("CROSSSLOT no") == std::vector{Found::kUnexpectedReply});
}

TEST_CASE("transactions: watched reads count only if EXEC runs") {
  for (const bool runs : {false, true}) {
    Exchange exchange({.form = Exchange::Form::kWatch,
                       .keys = {"x", "y"},
                       .named_keys = 1,
                       .reads = {{"LRANGE", "x", "0", "-1"}},
                       .body = {{"RPUSH", "y", "2"}},
                       .accesses = {Reads("x", {}), Appends("y", 2)}});
    CHECK(exchange.commands() == Commands{{"WATCH", "x"}, {"LRANGE", "x", "0", "-1"}});
    REQUIRE(exchange.OnReplies({TextReply("OK"), ArrayReply({})}));
    CHECK(exchange.commands() == Commands{{"MULTI"}, {"RPUSH", "y", "2"}, {"EXEC"}});
    CHECK_FALSE(exchange.OnReplies(
        {TextReply("OK"), TextReply("QUEUED"), runs ? ArrayReply({TextReply("1")}) : RespValue()}));
    const Transaction skew = Concurrent({Reads("y", {}), Appends("x", 1)});
    CHECK(AnomaliesOf({exchange.transaction(), skew}).size() == (runs ? 1 : 0));
  }
}

}  // namespace linearizability
