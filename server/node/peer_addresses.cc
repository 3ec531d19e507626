#include "server/node/peer_addresses.h"

#include <algorithm>
#include <utility>

#include "base/system_random.h"
#include "discovery/dns_strategy.h"
#include "discovery/pod_name.h"
#include "discovery/static_seeds.h"
#include "server/platform/logging/logging.h"
#include "server/shard/shard.h"

namespace server {
namespace {

constexpr uint64_t kForgetAddressMs = 300'000;
constexpr uint64_t kAwaitOwnNameMs = 35'000;  // CoreDNS keeps answers for 30 s.

}  // namespace

bool PeerAddresses::Start(raft::NodeId self) {
  self_ = self;
  if (settings_.discovery == DiscoveryKind::kDns) {
    discovery::DnsStrategy::Options options;
    options.service = discovery::ServiceNameOf({.name = settings_.pod_name,
                                                .service = settings_.discovery_dns_service,
                                                .namespace_name = settings_.pod_namespace,
                                                .domain = settings_.discovery_dns_domain});
    options.fallback_port = static_cast<uint16_t>(settings_.cluster_port);
    options.seed = base::RandomBits();
    logging::Info("discovery by DNS service={} hostname={}", options.service,
                  settings_.cluster_announce_hostname);
    discovery_ = std::make_unique<discovery::DnsStrategy>(options, shards_[0].loop().resolver());
    return true;
  }
  std::string listed;
  for (const std::string& seed : settings_.seeds) listed += (listed.empty() ? "" : ",") + seed;
  auto endpoints = discovery::ParseSeeds(listed);
  if (!endpoints) {
    logging::Error("seeds: {}", endpoints.error().what);
    return false;
  }
  discovery_ = std::make_unique<discovery::FixedStrategy>(*std::move(endpoints));
  return true;
}

void PeerAddresses::Tick(uint64_t now_ms, const std::optional<Registry>& registry) {
  now_ms_ = now_ms;
  if (started_ms_ == 0) started_ms_ = now_ms;
  Discover(/*hurry=*/!registry || AwaitsOwnName());
  const size_t expired = std::erase_if(heard_, [this](const auto& entry) {
    if (now_ms_ - entry.second.at_ms < kForgetAddressMs) return false;
    Publish(entry.first, std::nullopt);
    return true;
  });
  if (expired != 0 && registry) AddStableNames(*registry);
}

void PeerAddresses::Discover(bool hurry) {
  discovery_->Tick(now_ms_, hurry);
  while (const auto notice = discovery_->TakeNotice()) {
    logging::Write(notice->warning ? logging::Level::kWarn : logging::Level::kInfo, "discovery: {}",
                   notice->text);
  }
  if (discovery_->endpoints() == endpoints_) return;
  endpoints_ = discovery_->endpoints();
  PublishEndpoints();
}

void PeerAddresses::PublishEndpoints() {
  std::vector<discovery::Endpoint> all = endpoints_;
  all.insert(all.end(), added_.begin(), added_.end());
  shards_.OnAll([all](Shard& shard) { shard.peers().SetEndpoints(all); });
}

void PeerAddresses::Add(const discovery::Endpoint& endpoint) {
  if (added_.size() > kRegistryNodesMax || std::ranges::find(added_, endpoint) != added_.end())
    return;
  added_.push_back(endpoint);
  PublishEndpoints();
}

void PeerAddresses::AddSelf(const std::string& host) {
  const bool has_seeds = settings_.discovery == DiscoveryKind::kDns || !settings_.seeds.empty();
  if (has_seeds || host.empty() || !settings_.cluster_announce_ip.empty()) return;
  Add({host, static_cast<uint16_t>(settings_.cluster_port)});
}

bool PeerAddresses::AllTried() const {
  return discovery_->has_answer() && shards_[0].peers().all_tried();
}

// Kubernetes may publish a pod's name after the pod has started. Until then, clients could not
// follow a MOVED to it.
bool PeerAddresses::AwaitsOwnName() const {
  return settings_.discovery == DiscoveryKind::kDns && now_ms_ - started_ms_ < kAwaitOwnNameMs &&
         discovery::ListsOnlyOtherPods(endpoints_, settings_.cluster_announce_hostname);
}

void PeerAddresses::OnAnnouncement(const Announcement& announcement, const std::string& from) {
  Set(*NodeIdOf(announcement.node), {announcement.ip.empty() ? from : announcement.ip,
                                     static_cast<uint16_t>(announcement.bus_port)});
  // An address from a third node never replaces a known one.
  for (const PeerAddress& known : announcement.knows) {
    const raft::NodeId node = *NodeIdOf(known.node);
    if (!heard_.contains(node)) Set(node, known.endpoint);
  }
}

void PeerAddresses::AddStableNames(const Registry& registry) {
  for (const RegistryNode& node : registry.nodes) {
    if (node.state == RegistryNode::State::kRemoved || heard_.contains(node.id())) continue;
    const auto endpoint = discovery::ParseEndpoint(node.stable_name);
    if (!endpoint) continue;
    node.id() == self_ ? AddSelf(endpoint->host) : Set(node.id(), *endpoint);
  }
}

bool PeerAddresses::Forget(raft::NodeId node) {
  if (heard_.erase(node) == 0) return false;
  Publish(node, std::nullopt);
  return true;
}

void PeerAddresses::Set(raft::NodeId node, const discovery::Endpoint& endpoint) {
  if (node == self_) return;
  Heard& heard = heard_[node];
  heard.at_ms = now_ms_;
  if (heard.endpoint == endpoint || endpoint.host.empty()) return;
  heard.endpoint = endpoint;
  Publish(node, endpoint);
}

void PeerAddresses::Publish(raft::NodeId node, const std::optional<discovery::Endpoint>& endpoint) {
  shards_.OnAll([node, endpoint](Shard& shard) { shard.peers().SetAddress(node, endpoint); });
}

}  // namespace server
