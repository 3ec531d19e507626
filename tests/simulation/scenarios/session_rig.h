// Shorthand for tests of client sessions. They connect to node 1, which at first leads all
// partitions. Commands are separated by ';', and '|' stands for CRLF.
#pragma once

#include <deque>
#include <functional>
#include <string>

#include "server/shard/shard.h"
#include "tests/simulation/cluster/sim_cluster.h"
#include "tests/simulation/workloads/raw_connection.h"

namespace sim {

enum class ServerMode { kSingle, kCluster, kForwarding, kOneRedis };

struct RigShape {
  ServerMode mode = ServerMode::kSingle;
  uint32_t threads = 1;  // With several, a single server has its keys on a shard without clients.
  uint32_t partitions = 1;
  uint32_t nodes = 1;  // Each has a replica of every partition.
  uint64_t seed = 1;
};

class SessionRig {
 public:
  static constexpr int64_t kSettleMs = 30;  // Enough for the commands that need no timer.

  explicit SessionRig(const RigShape& shape = {});
  ~SessionRig();  // Shuts the nodes down, and checks that nothing has gone wrong.

  RawConnection& Connect(uint32_t thread = 0);
  static void Send(RawConnection& client, std::string_view commands);
  static std::string Output(RawConnection& client);  // Errors are cut after their first word.
  std::string Ask(RawConnection& client, std::string_view commands);
  std::string Ask(std::string_view commands) { return Ask(Connect(), commands); }

  // These check the invariants of all sessions after each event.
  bool RunUntil(const std::function<bool()>& done, Time limit = 10 * kSecond);
  void Run(int64_t ms) {
    RunUntil([] { return false; }, ms * kMillisecond);
  }
  void Settle() { Run(kSettleMs); }
  void On(uint32_t index, const std::function<void(server::Shard&)>& task);  // Waits for it.

  // The shard's thread stops when it next reads its mailbox, until Resume.
  void Stall(uint32_t index);
  void Resume() { stalled_ = false; }
  void SetSocketBuffers(size_t bytes);

  NodeMachine& node() { return cluster.node(1); }
  server::Shard& shard(uint32_t index) { return node().shards().at(0)->group()[index]; }
  server::PartitionHost& host(uint32_t partition) { return *node().replicas().at(partition).host; }
  void ForEachSession(base::FunctionRef<void(server::ClientSession&)> visit);
  server::ClientSession* SessionOf(const RawConnection& client);  // Null once it is closed.
  std::string IdOf(const RawConnection& client) { return std::to_string(SessionOf(client)->id); }
  bool ClosedFor(const RawConnection& client, const std::string& logged_reason);
  bool idle();  // No session has work left.

  SimCluster cluster;
  bool expects_bug = false;

 private:
  void GatherLeaders();

  std::deque<RawConnection> connections_;
  bool stalled_ = false;
};

}  // namespace sim
