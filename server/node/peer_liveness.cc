#include "server/node/peer_liveness.h"

#include <algorithm>
#include <utility>

#include "server/platform/logging/logging.h"
#include "server/shard/replicas/leadership.h"
#include "server/shard/shard.h"

namespace server {

PeerLiveness::PeerLiveness(const Settings& settings, ShardGroup& shards)
    : shards_(shards),
      watch_(PeerWatch::OptionsOf(settings),
             {.suspected = [this](raft::NodeId node) { OnSuspected(node); },
              .trusted = [this](raft::NodeId node) { OnTrusted(node); }}) {}

void PeerLiveness::Tick(uint64_t now_ms) {
  shards_.shared().pulses.ForEachBeat([this](raft::NodeId node, uint64_t at_ms) {
    if (node == topology().self) return;  // A node that is among its seeds dials itself.
    if (logging::IsEnabled(logging::Level::kDebug)) {
      logging::Debug("node {} is heard at_ms={}", NameOf(topology(), node), at_ms);
    }
    watch_.OnHeard(node, at_ms);
  });
  watch_.Tick(now_ms, shards_.shared().busy.IsDeaf(now_ms, deafness_seen_));
}

void PeerLiveness::Forget(raft::NodeId node) {
  shards_.shared().pulses.Forget(node);
  watch_.Forget(node);
  shards_.OnAll([node](Shard& shard) {
    shard.peers().ForgetElectionTimeout(node);
    shard.peers().ForgetHealth(node);
  });
}

std::vector<PeerStatus> PeerLiveness::Describe() const {
  std::vector<PeerStatus> peers;
  for (const ClusterNode& node : topology().nodes) {
    if (node.id == topology().self) continue;
    PeerStatus status{
        .id = node.id, .name = node.name, .host = node.host, .bus_port = node.bus_port};
    watch_.Describe(status);
    shards_[0].peers().Describe(status);
    peers.push_back(std::move(status));
  }
  std::sort(peers.begin(), peers.end(),
            [](const PeerStatus& a, const PeerStatus& b) { return a.id < b.id; });
  return peers;
}

void PeerLiveness::OnSuspected(raft::NodeId node) {
  logging::Warn("node {} is suspected: it is silent", NameOf(topology(), node));
  shards_.OnAll([node](Shard& shard) {
    shard.peers().OnSuspected(node);
    SuspectLeader(shard.hosts(), node);
  });
}

void PeerLiveness::OnTrusted(raft::NodeId node) {
  logging::Info("node {} is heard again", NameOf(topology(), node));
  shards_.OnAll([node](Shard& shard) { shard.peers().OnTrusted(node); });
}

const Topology& PeerLiveness::topology() const { return *shards_[0].state().topology; }

}  // namespace server
