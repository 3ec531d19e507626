// Which peers are alive, as this node hears them: the failure detectors, and who acts on them.
#include <algorithm>

#include "server/logging/logging.h"
#include "server/node/node.h"

namespace server {

void Node::StartWatch() {
  shards_.shared().move_bandwidth.set_bytes_per_second(
      static_cast<uint64_t>(settings_->rebalance_bandwidth));
  PeerWatch::Events events;
  events.suspected = [this](raft::NodeId node) {
    logging::Warn("node {} is suspected: it is silent",
                  NameOf(*shards_[0].services().topology(), node));
    OnAllShards([node](Shard& shard) {
      shard.peers().OnSuspected(node);
      SuspectLeader(shard.hosts(), node);
    });
  };
  events.trusted = [this](raft::NodeId node) {
    logging::Info("node {} is heard again", NameOf(*shards_[0].services().topology(), node));
    OnAllShards([node](Shard& shard) { shard.peers().OnTrusted(node); });
  };
  watch_ = std::make_unique<PeerWatch>(PeerWatch::OptionsOf(*settings_), std::move(events));
}

void Node::WatchPeers() {
  shards_.shared().pulses.ForEachBeat([this](raft::NodeId node, uint64_t at_ms) {
    if (node == self()) return;  // The seeds name this node as well, and it dials itself.
    if (logging::IsEnabled(logging::Level::kDebug)) {
      logging::Debug("node {} is heard at_ms={}", NameOf(*shards_[0].services().topology(), node),
                     at_ms);
    }
    watch_->OnHeard(node, at_ms);
  });
  watch_->Tick(now_ms_);
}

std::vector<PeerStatus> Node::PeerHealth() const {
  std::vector<PeerStatus> peers;
  if (!cluster_) return peers;
  for (const ClusterNode& node : shards_[0].services().topology()->nodes) {
    if (node.id == self()) continue;
    PeerStatus status{
        .id = node.id, .name = node.name, .host = node.host, .bus_port = node.bus_port};
    watch_->Describe(status);
    shards_[0].peers().Describe(status);
    peers.push_back(std::move(status));
  }
  std::sort(peers.begin(), peers.end(),
            [](const PeerStatus& a, const PeerStatus& b) { return a.id < b.id; });
  return peers;
}

}  // namespace server
