// Node: whom to dial, by the strategy that `discovery` chooses.
#include "discovery/dns_strategy.h"
#include "discovery/pod_name.h"
#include "discovery/static_seeds.h"
#include "server/logging/logging.h"
#include "server/node/node.h"

namespace server {
namespace {

constexpr uint64_t kForgetAddressMs = 300'000;
constexpr size_t kForeignersMax = 1000;

}  // namespace

bool Node::MakeDiscovery() {
  if (settings_->discovery == DiscoveryKind::kDns) {
    discovery::DnsStrategy::Options options;
    options.service = discovery::ServiceNameOf({.name = settings_->pod_name,
                                                .service = settings_->discovery_dns_service,
                                                .namespace_name = settings_->pod_namespace,
                                                .domain = settings_->discovery_dns_domain});
    options.fallback_port = static_cast<uint16_t>(settings_->cluster_port);
    options.seed = random_seed_;
    logging::Info("discovery by DNS service={} hostname={}", options.service,
                  settings_->cluster_announce_hostname);
    discovery_ = std::make_unique<discovery::DnsStrategy>(options, shards_[0].loop().resolver());
    return true;
  }
  std::string listed;
  for (const std::string& seed : settings_->seeds) listed += (listed.empty() ? "" : ",") + seed;
  auto endpoints = discovery::ParseSeeds(listed);
  if (!endpoints) {
    logging::Error("seeds: {}", endpoints.error().what);
    return false;
  }
  discovery_ = std::make_unique<discovery::FixedStrategy>(*std::move(endpoints));
  return true;
}

void Node::Discover() {
  discovery_->Tick(now_ms_, /*hurry=*/!formed_);
  while (const auto notice = discovery_->TakeNotice()) {
    logging::Write(notice->warning ? logging::Level::kWarn : logging::Level::kInfo, "discovery: {}",
                   notice->text);
  }
  if (discovery_->endpoints() == endpoints_) return;
  endpoints_ = discovery_->endpoints();
  OnAllShards([endpoints = endpoints_](Shard& shard) { shard.peers().SetEndpoints(endpoints); });
}

// A node with an empty disk asks its peers first, and founds a cluster only if none of them has
// one.
bool Node::MayFound() const { return discovery_->has_answer() && shards_[0].peers().all_tried(); }

// All shards may dial it there, should no endpoint of discovery's reach it.
void Node::HearFrom(const Announcement& announcement, const std::string& from) {
  Hear(*NodeIdOf(announcement.node), {announcement.ip.empty() ? from : announcement.ip,
                                      static_cast<uint16_t>(announcement.bus_port)});
}

void Node::Hear(raft::NodeId node, const discovery::Endpoint& endpoint) {
  if (node == self()) return;
  Heard& heard = heard_[node];
  heard.at_ms = now_ms_;
  if (heard.endpoint == endpoint || endpoint.host.empty()) return;
  heard.endpoint = endpoint;
  OnAllShards([node, endpoint](Shard& shard) { shard.peers().SetAddress(node, endpoint); });
}

// What others say of a node counts where it has not been heard itself.
void Node::HearOf(const std::vector<PeerAddress>& acquaintances) {
  for (const PeerAddress& known : acquaintances) {
    const raft::NodeId node = *NodeIdOf(known.node);
    if (!heard_.contains(node)) Hear(node, known.endpoint);
  }
}

// Members that were not heard, nor named by discovery: where they were when they joined, by their
// names, if they have any.
void Node::RememberNames(const Registry& registry) {
  for (const RegistryNode& node : registry.nodes) {
    if (node.state == RegistryNode::State::kRemoved || heard_.contains(node.id())) continue;
    const auto endpoint = discovery::ParseEndpoint(node.stable_name);
    if (endpoint) Hear(node.id(), *endpoint);
  }
}

void Node::ForgetUnheard() {
  const size_t forgotten = std::erase_if(heard_, [this](const auto& entry) {
    if (now_ms_ - entry.second.at_ms < kForgetAddressMs) return false;
    OnAllShards(
        [node = entry.first](Shard& shard) { shard.peers().SetAddress(node, std::nullopt); });
    return true;
  });
  if (forgotten != 0 && cluster_->registry()) RememberNames(*cluster_->registry());
}

void Node::OnReached(const Announcement& announcement, const std::string& host) {
  OnShard(shards_[0], [this, announcement, host](Shard& home) {
    if (cluster_) cluster_->OnReached(announcement, host, home.services().wall_ms());
  });
}

void Node::OnForeignNode(const Announcement& announcement, const std::string& host) {
  OnShard(shards_[0], [this, announcement, host](Shard&) {
    if (foreigners_.size() == kForeignersMax || !foreigners_.insert(announcement.node).second) {
      return;
    }
    logging::Warn("node {} at {} belongs to another cluster, {}, and is refused; who has named it?",
                  announcement.node, host, announcement.cluster);
  });
}

}  // namespace server
