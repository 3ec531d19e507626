#include "server/partition/notification/wait_alarms.h"

#include <doctest/doctest.h>

#include "server/partition/execution/partition_call.h"
#include "tests/unit/partition/host_fixture.h"

namespace server {

TEST_CASE("wait alarms: only ended and late waits are due, and only at their last holder") {
  using Ids = std::vector<uint64_t>;
  WaitAlarms before;
  WaitAlarms alarms;
  KeyWait early;
  KeyWait moved;
  CHECK(early.Stop(KeyWait::End::kTimeout));
  CHECK_FALSE(early.Stop(KeyWait::End::kError));
  before.Add(9, &moved, 0);
  alarms.Add(1, &early, 0);
  alarms.Add(2, &moved, 0);
  alarms.Add(3, nullptr, 50);
  alarms.Add(4, nullptr, 50);
  alarms.RemoveDeadline(4, 50);
  CHECK(alarms.TakeDue(49) == Ids{1});
  CHECK_FALSE(alarms.HasDue(49));
  moved.Stop(KeyWait::End::kGone);
  CHECK(alarms.TakeDue(50) == Ids{2, 3});
  CHECK_FALSE(before.HasDue(50));
}

TEST_CASE("wait alarms: a blocked client needs no tick until it ends") {
  HostFixture node{{1}};
  for (uint64_t ms = 0; !node.host->partition().serving() && ms < 5000; ms += 10) node.At(ms);
  const std::string_view args[] = {"blpop", "queue", "10"};
  Deferred command = DeferredOf(CallOf(*FindCommand("blpop"), args, 0, 2), 0);
  const auto wait = command.wait = std::make_shared<KeyWait>();
  command.answer = [](const Outcome&) {};
  node.host->Submit(std::move(command));
  const DeferredCommands& deferred = node.host->deferred();
  REQUIRE(deferred.CountBlocked().clients == 1);
  CHECK_FALSE(deferred.WantsTick(node.now_ms + 9999));
  CHECK(deferred.WantsTick(node.now_ms + 10'000));
  wait->Stop(KeyWait::End::kGone);
  CHECK(deferred.WantsTick(node.now_ms));
  node.At(node.now_ms + 10);
  CHECK(deferred.idle());
}

}  // namespace server
