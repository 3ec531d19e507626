#include "server/cluster/membership/cluster_bootstrap.h"

#include <algorithm>
#include <utility>

#include "server/cluster/placement/controller.h"
#include "server/platform/config/growth_mode.h"
#include "server/platform/logging/logging.h"

namespace server {
namespace {

// A node that has agreed to a proposal refuses other proposers for this long.
constexpr uint64_t kPromiseMs = 3000;

}  // namespace

std::optional<Registry> ClusterBootstrap::Tick(uint64_t now_ms) {
  if (Propose(now_ms)) {
    if (auto agreed = TakeIfAgreed()) return agreed;
    SendProposal(now_ms);
  }
  if (proposal_) SendProposal(now_ms);
  return std::nullopt;
}

bool ClusterBootstrap::HasPromised(uint64_t now_ms) const {
  return !promised_to_.empty() && now_ms - promised_at_ms_ < kPromiseMs;
}

bool ClusterBootstrap::SeesCluster() const {
  return std::any_of(nodes_.entries().begin(), nodes_.entries().end(), [this](const auto& named) {
    return !named.second.announced.cluster.empty() && events_.connected(named.second.node.id);
  });
}

bool ClusterBootstrap::Propose(uint64_t now_ms) {
  // An existing cluster will send its registry.
  if (proposal_ || HasPromised(now_ms) || SeesCluster()) return false;
  const std::string& self = nodes_.self().name;
  std::vector<std::string> present;
  for (const auto& [name, entry] : nodes_.entries()) {
    if (name == self || events_.connected(entry.node.id)) present.push_back(name);
  }
  if (GrowsFromOne(settings_)) {
    if (!IsFirstNode(settings_)) return false;
    present = {self};
  } else {
    const auto expected = static_cast<size_t>(settings_.bootstrap_expect);
    if (present.size() < expected) return false;
    present.resize(expected);  // The names are sorted, so this keeps the proposer.
  }
  if (present.front() != self) return false;
  if (events_.may_found && !events_.may_found()) return false;
  proposal_ = Proposal{Compose(present), {self}};
  promised_to_ = self;
  promised_at_ms_ = now_ms;
  logging::Info("cluster {}: proposing with {} nodes", cluster_id_, present.size());
  return true;
}

Registry ClusterBootstrap::Compose(const std::vector<std::string>& names) const {
  std::vector<RegistryNode> nodes;
  bool wants_few = settings_.partitions_auto && settings_.prefers_one_partition();
  for (const std::string& name : names)
    wants_few = wants_few && nodes_.entries().at(name).node.redis_cluster_port == 0;
  // More founders than copies expect more data than one node holds, and it may arrive at once.
  const int64_t few = std::ssize(names) <= settings_.replication_factor ? 1 : std::ssize(names);
  const auto partitions = static_cast<uint32_t>(wants_few ? few : settings_.partitions);
  uint32_t version = kProtocolVersion;
  for (const std::string& name : names) {
    const NodeTable::Entry& entry = nodes_.entries().at(name);
    const ClusterNode& node = entry.node;
    if (name != nodes_.self().name) version = std::min(version, entry.announced.protocol_version);
    nodes.push_back({name, StableNameOf(node), node.zone, RegistryNode::State::kActive, node.id});
  }
  Registry registry = FirstRegistry(cluster_id_, std::move(nodes), partitions,
                                    static_cast<uint32_t>(settings_.replication_factor));
  registry.protocol_version = version;
  if (settings_.partitions_auto) MakeAutomatic(registry);
  return registry;
}

void ClusterBootstrap::SendProposal(uint64_t now_ms) {
  const std::string text = Encode(proposal_->registry);
  for (const RegistryNode& node : proposal_->registry.nodes) {
    if (node.name != nodes_.self().name) events_.send(node.id(), PeerFrame::kPrepare, text);
  }
  if (HasPromised(now_ms)) return;
  proposal_.reset();  // A member has not answered. The next tick chooses the members again.
  promised_to_.clear();
}

std::optional<Registry> ClusterBootstrap::TakeIfAgreed() {
  if (proposal_->promised.size() < proposal_->registry.nodes.size()) return std::nullopt;
  Registry agreed = std::move(proposal_->registry);
  proposal_.reset();
  return agreed;
}

std::optional<Registry> ClusterBootstrap::OnPrepared(const std::string& from,
                                                     std::string_view payload, uint64_t now_ms) {
  if (!proposal_ || payload != cluster_id_) return std::nullopt;
  if (!proposal_->registry.Find(std::string_view(from))) return std::nullopt;
  // The peers promised after this node did, so their promises outlast its own.
  if (promised_to_ != nodes_.self().name || !HasPromised(now_ms)) return std::nullopt;
  proposal_->promised.insert(from);
  return TakeIfAgreed();
}

void ClusterBootstrap::OnPrepare(const std::string& from, std::string_view payload,
                                 uint64_t now_ms) {
  const std::optional<Registry> registry = DecodeRegistry(payload);
  if (!registry || !registry->IsMember(nodes_.self().name)) return;
  if (GrowsFromOne(settings_) || (HasPromised(now_ms) && promised_to_ != from)) return;
  // A proposer that was cut off may not know that a cluster has formed without it.
  if (SeesCluster()) return;
  proposal_.reset();  // This node's own proposal, if any, has expired.
  promised_to_ = from;
  promised_at_ms_ = now_ms;
  events_.send(*NodeIdOf(from), PeerFrame::kPrepared, registry->cluster_id);
}

}  // namespace server
