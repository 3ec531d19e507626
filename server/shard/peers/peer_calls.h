// Runs the commands that other nodes forward to this shard's partitions.
#pragma once

#include <cstdint>
#include <string_view>

#include "server/cluster/forwarding/forwarder.h"
#include "server/cluster/peer/peers.h"
#include "server/partition/host/host_table.h"
#include "server/shard/clients/tracking.h"
#include "server/shard/peers/count_exchange.h"
#include "server/shard/shard_loop.h"

namespace server {

class PeerCalls {
 public:
  PeerCalls(ShardLoop& loop, HostTable& hosts, Peers& peers, PartitionsApi& router,
            Tracking& tracking, CountExchange& counts)
      : loop_(loop),
        hosts_(hosts),
        peers_(peers),
        router_(router),
        tracking_(tracking),
        counts_(counts) {}

  void OnCall(raft::NodeId from, uint32_t partition, std::string_view payload);
  // The caller ends a blocking command.
  void OnCallEnd(std::string_view payload);
  void OnCallRoom(uint32_t partition, std::string_view payload);
  void OnLinkBroken(raft::NodeId node) {
    waits_.OnLinkBroken(node);
    for (const auto& host : hosts_.all()) {
      host->partition().watches().Disown();
      host->deferred().OnLinkBroken(node);
    }
  }
  // The monotonic time at which a caller was last told to look for another leader.
  uint64_t redirected_ms() const { return redirected_ms_; }

 private:
  size_t RoomOf(const PartitionCall& call) const;
  bool Reserve(Deferred& command);
  Outcome OutcomeOfLack(base::Grant grant);
  bool IsCongested(raft::NodeId to, uint32_t partition) const;
  void AdoptOrigin(raft::NodeId from, PartitionCall& call);

  ShardLoop& loop_;
  HostTable& hosts_;
  Peers& peers_;
  PartitionsApi& router_;
  Tracking& tracking_;
  CountExchange& counts_;
  RefusedCalls refused_calls_;
  CalledWaits waits_;
  uint64_t throttle_until_ms_ = 0;
  uint64_t redirected_ms_ = 0;
};

}  // namespace server
