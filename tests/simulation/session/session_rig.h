// A SimServer with partitions in memory and a virtual clock, for the fuzzer and unit tests.
//
// In a cluster, each partition has a second replica that never leads. Replies stay gated until
// Replicate is called. If the link is cut for long, the leader steps down and its gates fail.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/session/sim_server.h"

namespace sim {

class SessionRig {
 public:
  explicit SessionRig(SimServer::Options options = {});
  ~SessionRig();

  SimServer& server() { return server_; }
  SimConnection& Connect(uint32_t shard = 0, server::ClientOrigin origin = {});
  // The first broken invariant or partition error; empty if there was none.
  const std::string& bug() const { return bug_; }

  // Single steps.
  void EndIteration();
  bool Replicate();  // Delivers the Raft messages in flight. Returns false if there were none.
  void Tick(uint64_t passed_ms);
  void SetMap(uint32_t shard, const discovery::PartitionMap& map);  // It keeps its groups.

  // Takes all steps that need no time.
  void Settle();
  void Run(uint64_t ms);

  std::vector<discovery::SlotEpoch> decided_moves;  // The test completes them in the maps.
  bool link_cut = false;                            // Raft messages are lost.
  bool services_slow = false;  // Settle leaves the requests to node services waiting.

 private:
  class Replica;
  struct Packet {
    uint32_t partition;
    raft::NodeId to;
    raft::Message message;
  };

  SimServer::Options Completed(SimServer::Options options);

  std::string bug_;
  server::IterationTime time_{1'700'000'000'000, 1'000'000};
  std::vector<Packet> packets_;
  std::vector<std::unique_ptr<Replica>> replicas_;  // The server's, then the followers.
  std::vector<std::shared_ptr<SimConnection>> connections_;
  SimServer server_;
};

}  // namespace sim
