// Takes a call to its partition: on this shard, on another shard, or on another node.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "server/shard/peers/call_sender.h"

namespace server {

class Router final : public PartitionsApi {
 public:
  Router(ShardLoop& loop, HostTable& hosts, CallSender& call_sender)
      : loop_(loop), hosts_(hosts), call_sender_(call_sender) {}

  void Submit(uint32_t partition, Deferred command) override;
  // Retries the commands that wait for a leader.
  void Tick();
  bool idle() const { return waiting_.empty(); }
  // Returns kNobody if the leader is unknown, or is said to be this node.
  raft::NodeId RemoteLeader(uint32_t partition) const;

 private:
  struct Waiting {
    uint32_t partition;
    uint64_t deadline_ms;
    Deferred command;
  };

  void SubmitNow(uint32_t partition, Deferred&& command);  // The partition is this shard's.
  void PostTo(Shard& owner, uint32_t partition, Deferred command);
  void OnPosted(uint32_t partition, Deferred command);
  void SubmitPosted();
  PartitionHost* FindInformed(uint32_t partition) const;
  bool TryRun(uint32_t partition, Deferred& command);
  void FindOutages();
  bool IsDown(uint32_t partition, const Deferred& command) const;
  void Keep(Waiting waiting);

  ShardLoop& loop_;
  HostTable& hosts_;
  CallSender& call_sender_;
  std::vector<Waiting> waiting_;  // Their partitions have no running replica here.
  size_t waiting_bytes_ = 0;
  // Calls from other shards. They stay only while a long script of their own client runs here.
  std::deque<Waiting> posted_;
  // The partitions that need a majority which this node cannot reach, and since when, by the slow
  // clock.
  std::map<uint32_t, uint64_t> outages_;
  TopologyPtr topology_;  // The one that outages_ follows from.
};

}  // namespace server
