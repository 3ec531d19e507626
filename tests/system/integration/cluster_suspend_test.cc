// Simulates the suspension of a machine, during which CLOCK_MONOTONIC stops. The process is paused,
// and a preloaded library (tests/harness/crash/clock_shim.cc) subtracts that time.
#include <doctest/doctest.h>

#include <array>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/system/integration/client.h"
#include "tests/system/integration/cluster.h"
#include "tests/system/integration/paused_leader.h"
#include "tests/system/integration/server_process.h"

using integration::Cluster;
using integration::ServerProcess;
using integration::TemporaryFolder;
using std::chrono::milliseconds;
using std::chrono::steady_clock;

namespace {

class SuspendableNode {
 public:
  // Starts `node` again, with a clock that can be held back.
  explicit SuspendableNode(ServerProcess& node) : node_(node), path_(folder_.path() + "/clock") {
    Write({});
    node_.Kill();
    setenv("LD_PRELOAD", LOOM_CLOCK_SHIM, 1);
    setenv("LOOM_CRASH_CLOCK", path_.c_str(), 1);
    node_.Start();
    unsetenv("LD_PRELOAD");
    unsetenv("LOOM_CRASH_CLOCK");
  }

  void Stop() {
    node_.Signal(SIGSTOP);
    since_ = steady_clock::now();
  }
  // As after a suspend: CLOCK_BOOTTIME has counted the time.
  void Resume() { Continue(0, Missed(milliseconds(20))); }
  // Resumes like a virtual machine paused by its host: all clocks have advanced by only `seen`.
  void ResumeUnseen(milliseconds seen) { Continue(Missed(seen), 0); }

 private:
  // The process may have run briefly after the signal, and its monotonic clock must not go back.
  int64_t Missed(milliseconds seen) const {
    return std::chrono::nanoseconds(steady_clock::now() - since_ - seen).count();
  }
  void Continue(int64_t stopped_ns, int64_t suspended_ns) {
    Write({0, suspended_ns, stopped_ns});
    node_.Signal(SIGCONT);
  }
  void Write(const std::array<int64_t, 3>& offsets) const {
    std::fstream file(path_, std::ios::in | std::ios::out | std::ios::binary);
    if (!file) file.open(path_, std::ios::out | std::ios::binary);  // Mapped: never truncate it.
    file.write(reinterpret_cast<const char*>(offsets.data()), sizeof offsets);
  }

  ServerProcess& node_;
  TemporaryFolder folder_;
  const std::string path_;
  steady_clock::time_point since_;
};

void CheckNoStaleReadsAfter(const std::function<void(SuspendableNode&)>& resume) {
  Cluster cluster;
  REQUIRE(cluster.WaitOk());
  const uint16_t leader = cluster.ports()[0];
  SuspendableNode node(cluster.node(leader));
  REQUIRE(cluster.WaitOk());

  integration::CheckNoStaleReads(
      cluster, leader, [&] { node.Stop(); }, [&] { resume(node); });
}

}  // namespace

// The requests wait in the old leader's sockets while a new leader is elected.
TEST_CASE("cluster: a leader whose machine was suspended gives no stale answer when it goes on") {
  CheckNoStaleReadsAfter([](SuspendableNode& node) { node.Resume(); });
}

// Its lease appears to be valid for another 100 ms.
TEST_CASE("cluster: nor does one that has seen a long pause, though not how long it was") {
  CheckNoStaleReadsAfter([](SuspendableNode& node) { node.ResumeUnseen(milliseconds(300)); });
}
