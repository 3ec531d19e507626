// Cluster: how it forms.
#include <algorithm>

#include "server/cluster/cluster.h"
#include "server/logging/logging.h"

namespace server {
namespace {

constexpr uint64_t kPromiseMs =
    3000;  // For so long a node that promised takes part in no other forming.

}  // namespace

void Cluster::MaybePropose() {
  if (registry_ || proposal_) return;
  if (!promised_to_.empty() && now_ms_ - promised_at_ms_ < kPromiseMs) return;
  std::vector<std::string> present;
  for (const auto& [name, node] : nodes_) {
    if (name != name_ && !events_.connected(node.id)) continue;
    if (name != name_ && !peers_[name].said.cluster.empty())
      return;  // There is a cluster: it will tell us.
    present.push_back(name);
  }
  const auto expected = static_cast<size_t>(settings_.bootstrap_expect);
  if (present.size() < expected) return;
  present.resize(expected);  // In order of names, so the proposer is among them.
  if (present.front() != name_) return;
  if (events_.may_found && !events_.may_found()) return;
  proposal_ = Proposal{Compose(present), {name_}};
  promised_to_ = name_;
  promised_at_ms_ = now_ms_;
  logging::Info("cluster {}: proposing with {} nodes", proposal_->registry.cluster_id,
                present.size());
  if (!FormIfAllPromised()) ResendProposal();
}

bool Cluster::FormIfAllPromised() {
  if (proposal_->promised.size() < proposal_->registry.nodes.size()) return false;
  const Registry agreed = std::move(proposal_->registry);
  proposal_.reset();
  if (Adopt(agreed)) PassOn();
  return true;
}

Registry Cluster::Compose(const std::vector<std::string>& names) const {
  std::vector<RegistryNode> nodes;
  uint32_t features = events_.features;
  for (const std::string& name : names) {
    const ClusterNode& node = nodes_.at(name);
    if (name != name_) features = std::min(features, peers_.at(name).said.features);
    nodes.push_back({name, StableNameOf(node), node.zone, RegistryNode::State::kActive, node.id});
  }
  return FirstRegistry(new_cluster_id_, std::move(nodes),
                       static_cast<uint32_t>(settings_.partitions),
                       static_cast<uint32_t>(settings_.replication_factor), features);
}

void Cluster::ResendProposal() {
  if (!proposal_) return;
  const std::string text = Encode(proposal_->registry);
  for (const RegistryNode& node : proposal_->registry.nodes) {
    if (node.name != name_) events_.send(node.id(), PeerFrame::kPrepare, text);
  }
  if (now_ms_ - promised_at_ms_ >= kPromiseMs) {
    proposal_.reset();  // Somebody is missing; look again who is there.
    promised_to_.clear();
  }
}

void Cluster::OnPrepared(const std::string& from, std::string_view payload) {
  if (!proposal_ || payload != proposal_->registry.cluster_id) return;
  if (!proposal_->registry.Find(std::string_view(from))) return;
  // The others' promises were given after ours, so while ours holds theirs do.
  if (promised_to_ != name_ || now_ms_ - promised_at_ms_ >= kPromiseMs) return;
  proposal_->promised.insert(from);
  FormIfAllPromised();
}

void Cluster::OnPrepare(const std::string& from, std::string_view payload) {
  const std::optional<Registry> registry = DecodeRegistry(payload);
  if (!registry || registry_ || !registry->IsMember(name_)) return;
  const bool free =
      promised_to_.empty() || promised_to_ == from || now_ms_ - promised_at_ms_ >= kPromiseMs;
  if (!free) return;
  // Somebody who was cut off may not know yet that others have formed one without it.
  for (const auto& [name, peer] : peers_) {
    if (!peer.said.cluster.empty() && events_.connected(*NodeIdOf(name))) return;
  }
  proposal_.reset();  // Ours has run out, or it would not be free.
  promised_to_ = from;
  promised_at_ms_ = now_ms_;
  events_.send(*NodeIdOf(from), PeerFrame::kPrepared, registry->cluster_id);
}

}  // namespace server
