#include "server/api/busy_scripts.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace server {
namespace {

constexpr raft::NodeId kBusyPeer = 7;
constexpr BusyScripts::Report kLongFunction{
    .serial = 3, .kind = scripting::Kind::kFunction, .over_threshold = true};

TEST_CASE("busy scripts: clients are refused while a node reports one, and no longer") {
  BusyScripts there;
  there.Update(raft::kNobody, kLongFunction, 1000);
  BusyScripts here;
  here.Decode(kBusyPeer, there.EncodeOwn(), 5000);
  CHECK(here.Refusing(5000 + BusyScripts::kValidMs - 1) == scripting::Kind::kFunction);
  CHECK_FALSE(here.Refusing(5000 + BusyScripts::kValidMs));
  CHECK(here.EncodeOwn().empty());
}

TEST_CASE("busy scripts: a report that arrives after the end does not revive the script") {
  BusyScripts::Report last = kLongFunction;
  last.killed = last.ended = true;
  BusyScripts scripts;
  scripts.Update(kBusyPeer, last, 1000);
  scripts.Update(kBusyPeer, kLongFunction, 1001);
  CHECK_FALSE(scripts.Refusing(1002));
  CHECK_FALSE(scripts.PickRemote(scripting::Kind::kFunction, 1002));
  CHECK(scripts.Find({kBusyPeer, 3}, 1002)->killed);
}

TEST_CASE("busy scripts: a kill goes to a script that has not written") {
  BusyScripts scripts;
  scripts.Update(kBusyPeer, {.serial = 1, .written = true}, 1000);
  scripts.Update(kBusyPeer, {.serial = 2}, 1000);
  scripts.Update(kBusyPeer, {.serial = 3, .written = true}, 1000);
  CHECK_FALSE(scripts.Refusing(1000));
  scripts.RequestKill(*scripts.PickRemote(scripting::Kind::kScript, 1000));
  CHECK(scripts.KillsFor(kBusyPeer) == std::vector<uint64_t>{2});
}

TEST_CASE("busy scripts: a report that is cut short is ignored") {
  const std::string bytes = BusyScripts::Encode(kLongFunction);
  for (size_t size = 0; size < bytes.size(); ++size) {
    BusyScripts scripts;
    scripts.Decode(kBusyPeer, bytes.substr(0, size), 1000);
    CHECK_FALSE(scripts.Refusing(1000));
  }
}

}  // namespace
}  // namespace server
