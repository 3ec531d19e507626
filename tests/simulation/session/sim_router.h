// Takes a shard's commands to leaders on other nodes, and runs theirs. It stands in for the Router,
// CallSender and PeerCalls of server/shard, around the real Forwarder. Tracking, EVALSHA and
// XREAD's "$" are not simulated.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "server/api/shard_state.h"
#include "server/cluster/forwarding/forwarder.h"
#include "server/partition/host/host_table.h"

namespace sim {

struct CallFrame {
  enum class Kind { kCall, kReply, kEnd, kBatch, kBatchResults };

  Kind kind = Kind::kCall;
  uint32_t partition = 0;
  std::string payload;
  server::KeyWait::End end = server::KeyWait::End::kNone;  // With kEnd.

  bool is_response() const { return kind == Kind::kReply || kind == Kind::kBatchResults; }
};

class SimRouter {
 public:
  // Returns false if there is no link.
  using Send = std::function<bool(raft::NodeId to, CallFrame frame)>;

  // Without `send`, commands for other nodes get MOVED.
  SimRouter(const server::ShardState& state, server::HostTable& hosts, uint64_t id, Send send);

  // The partition must belong to this shard.
  void Submit(uint32_t partition, server::Deferred command);
  // Returns false unless it takes the command.
  bool Forward(uint32_t partition, raft::NodeId leader, server::Deferred& command);
  void OnFrame(raft::NodeId from, const CallFrame& frame);
  void OnLinkBroken(raft::NodeId peer);
  void Tick();

  server::Forwarder& forwarder() { return forwarder_; }
  const server::Forwarder& forwarder() const { return forwarder_; }
  raft::NodeId RemoteLeader(uint32_t partition) const;

 private:
  bool SendCall(raft::NodeId to, uint32_t partition, const server::CallHeader& header,
                const server::PartitionCall& call, raft::Term term);
  void SendEnd(raft::NodeId to, uint32_t partition, const server::CallHeader& header,
               server::KeyWait::End end);

  const server::ShardState& state_;
  server::HostTable& hosts_;
  const Send send_;
  server::Forwarder forwarder_;
  server::RefusedCalls refused_calls_;
  server::CalledWaits waits_;
};

}  // namespace sim
