// Tests which changes trigger WATCH.
#include <doctest/doctest.h>

#include "tests/unit/partition/host_fixture.h"

namespace server {

TEST_CASE("watch: what a group has read of a stream is no change of it") {
  HostFixture node{{1}};
  for (uint64_t ms = 0; !node.host->partition().serving() && ms < 5000; ms += 10) node.At(ms);
  REQUIRE(node.host->partition().serving());
  const auto is_changed_by = [&node](const std::vector<std::string>& command) {
    auto watcher = std::make_shared<WatchState>();
    node.host->partition().watches().Watch(0, "s", watcher);
    CHECK_FALSE(node.Submit(command)->starts_with("-"));
    return watcher->dirty.load();
  };
  CHECK(is_changed_by({"XGROUP", "CREATE", "s", "g", "0", "MKSTREAM"}));
  CHECK(is_changed_by({"XADD", "s", "1-1", "f", "v"}));
  CHECK_FALSE(is_changed_by({"XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", ">"}));
  CHECK_FALSE(is_changed_by({"XNACK", "s", "g", "FAIL", "IDS", "1", "1-1"}));
  CHECK_FALSE(is_changed_by({"XACK", "s", "g", "1-1"}));
  CHECK(is_changed_by({"XADD", "s", "2-1", "f", "v"}));
  CHECK_FALSE(is_changed_by({"XGROUP", "CREATE", "s", "late", "0"}));
  CHECK_FALSE(is_changed_by({"XCLAIM", "s", "g", "ann", "0", "2-1", "FORCE"}));
  CHECK_FALSE(is_changed_by({"XACKDEL", "s", "g", "ACKED", "IDS", "1", "2-1"}));
  CHECK(is_changed_by({"XDELEX", "s", "IDS", "1", "2-1"}));
  CHECK_FALSE(is_changed_by({"XSETID", "s", "5-5"}));
  CHECK_FALSE(is_changed_by({"XGROUP", "DESTROY", "s", "g"}));
  CHECK(is_changed_by({"XDEL", "s", "1-1"}));
}

TEST_CASE("watch: only watches that nobody has promised to end are dropped at the limit") {
  WatchersByToken watches(1);
  const auto add = [&](bool owned) { return watches.Add(std::make_shared<WatchState>(), owned); };
  const uint64_t owned = add(true);
  const uint64_t unowned = add(false);
  for (size_t i = 0; i < 2 * WatchersByToken::kUnownedMax; ++i) add(i % 2 == 0);
  CHECK(watches.IsUnchanged(owned));
  CHECK_FALSE(watches.IsUnchanged(unowned));

  const uint64_t recent = add(true);
  watches.Disown();
  CHECK(watches.size() == WatchersByToken::kUnownedMax);
  CHECK(watches.IsUnchanged(recent));
  watches.End(recent);
  CHECK_FALSE(watches.IsUnchanged(recent));
}

TEST_CASE("watch: a key whose time has come has changed") {
  HostFixture node{{1}};
  for (uint64_t ms = 0; !node.host->partition().serving() && ms < 5000; ms += 10) node.At(ms);
  node.Submit({"SET", "k", "v", "PX", "5"});
  auto watcher = std::make_shared<WatchState>();
  node.host->partition().watches().Watch(0, "k", watcher);
  node.host->partition().execution().ExpireIfDue(0, "k");
  CHECK_FALSE(watcher->dirty.load());
  node.ReadClock(node.now_ms + 5);
  node.host->partition().execution().ExpireIfDue(0, "k");
  CHECK(watcher->dirty.load());
}

}  // namespace server
