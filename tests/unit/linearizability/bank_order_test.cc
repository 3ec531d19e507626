// The search over sums finds an order where there is one, and none where there is none.
#include "tests/simulation/linearizability/bank_order.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "tests/simulation/random.h"

using namespace linearizability;

namespace {

// Generates the history of a bank during an outage. Transfers have unknown outcomes, and some take
// effect while other clients read.
Calls AfterAnOutage(sim::Random& random, int unknown) {
  Calls calls;
  State state;
  int64_t now = 0;
  const auto transfer = [&] {
    const char* names[] = {"a", "b", "c"};
    const uint64_t from = random.Below(3);
    return Command{"TRANSFER", names[from], names[(from + 1 + random.Below(2)) % 3],
                   std::to_string(random.Between(1, 99))};
  };
  const auto add = [&](const Command& command, bool is_known) {
    calls.push_back({.index = calls.size(),
                     .client = 1,
                     .invoked = now++,
                     .returned = kNever,
                     .command = command,
                     .reply = ""});
    if (!is_known) return;
    calls.back().reply = Reply(command, state);
    calls.back().returned = now++;
    Apply(command, state);
  };
  for (int i = 0; i < 10; ++i) add(transfer(), true);
  std::vector<Command> pending;
  for (int i = 0; i < unknown; ++i) {
    pending.push_back(transfer());
    add(pending.back(), false);
  }
  for (int round = 0; round < 6; ++round) {
    for (const Command& command : pending) {
      if (random.Percent(15))
        Apply(command, state);
      else
        continue;
      pending[static_cast<size_t>(&command - pending.data())] = {};
    }
    std::erase(pending, Command{});
    add({"BALANCES", "a", "b", "c"}, true);
    if (random.Percent(50)) add(transfer(), true);
  }
  return calls;
}

}  // namespace

TEST_CASE("bank order: what took place in an outage is found by what it adds up to") {
  for (const uint64_t seed : sim::Seeds(30)) {
    CAPTURE(seed);
    sim::Random random(seed);
    Calls calls = AfterAnOutage(random, 24);
    CHECK(FindBankOrder(calls));
    // Corrupt the history with a wrong total, and with a reply from before the last known transfer.
    Calls wrong = calls;
    wrong.back().reply = "1000000,-1000000,0";
    CHECK_FALSE(FindBankOrder(wrong));
    wrong = calls;
    wrong.push_back(calls.front());
    wrong.back().command = {"BALANCES", "a", "b", "c"};
    wrong.back().reply = "(nil),(nil),(nil)";
    wrong.back().invoked = 1000;
    wrong.back().returned = 1001;
    CHECK_FALSE(FindBankOrder(wrong));
  }
}
