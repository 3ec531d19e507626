#include "server/cluster/membership/registry_sync.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/random.h"

namespace server {
namespace {

// Nodes outside the control group wait this long, so that its members can send first.
constexpr uint64_t kFallbackSendDelayMs = 2000;
// In a larger cluster, each node gets the registry from only one member of the control group.
constexpr size_t kNodesServedByAllMax = 16;

// A removal is for good. Such a registry comes from removed nodes that went on by themselves.
bool RevivesRemoved(const Registry& present, const Registry& next) {
  return !std::ranges::includes(next.RemovedNodes(), present.RemovedNodes());
}

}  // namespace

RegistrySync::RegistrySync(std::string name, std::optional<Registry> saved,
                           const ClusterEvents& events, std::function<void()> changed)
    : name_(std::move(name)),
      self_(*NodeIdOf(name_)),
      events_(events),
      changed_(std::move(changed)),
      registry_(std::move(saved)) {}

bool RegistrySync::Adopt(const Registry& registry) {
  assert(!registry_ || registry.cluster_id == registry_->cluster_id);  // A node has one cluster.
  // Revisions rise, unless a peer has sent one so high that the next may overflow.
  assert(!registry_ || registry.revision > registry_->revision ||
         registry_->revision > UINT64_MAX / 2);
  // Save before acting, so that a restart cannot forget a registry that has taken effect.
  if (!events_.save(registry)) return false;
  registry_ = registry;
  changed_();
  return true;
}

void RegistrySync::OnCommitted(std::string_view text) {
  // Several peers send the same revision, and decoding a large registry takes time.
  const std::string own =
      "\nrevision=" + std::to_string(registry_ ? registry_->revision : 0) + "\n";
  if (text.find(own) != std::string_view::npos) return;
  const std::optional<Registry> registry = DecodeRegistry(text);
  if (!registry) return;
  if (registry_ && (registry->cluster_id != registry_->cluster_id ||
                    registry->revision <= registry_->revision)) {
    return;
  }
  if (!registry_ && !registry->IsMember(name_)) return;
  if (registry_ && RevivesRemoved(*registry_, *registry)) return;
  Adopt(*registry);
}

void RegistrySync::ReadControlGroup() {
  if (!HasControlReplica()) return;
  const raft::Index index = events_.control_index ? events_.control_index() : 0;
  if (index != 0 && index == read_at_index_) return;
  events_.read_registry(
      [this, alive = lifetime_.token(), index](const std::optional<std::string>& text) {
        if (alive && text && OnRead(*text)) read_at_index_ = index;
      });
}

// Returns false if a newer registry could not be adopted and must be read again.
bool RegistrySync::OnRead(const std::string& text) {
  if (text.empty() || text == last_read_) return true;
  OnCommitted(text);
  if (RevisionOf(text) > registry_->revision) return false;
  last_read_ = text;
  return true;
}

void RegistrySync::SendToAll(const NodeTable& nodes) {
  const std::string text = Encode(*registry_);
  for (const auto& [name, entry] : nodes.entries()) {
    if (name != name_ && entry.node.connected && registry_->IsMember(name))
      events_.send(entry.node.id, PeerFrame::kRegistry, text);
  }
}

// If a node's sender cannot reach it, the nodes outside the control group send after their delay.
void RegistrySync::KeepOwnShare(const NodeTable& nodes, std::vector<raft::NodeId>& outdated) const {
  if (outdated.empty() || registry_->revision == 1) return;
  const auto connected = std::ranges::count_if(nodes.entries(), [this](const auto& named) {
    return named.second.node.connected && registry_->IsMember(named.first);
  });
  if (static_cast<size_t>(connected) <= kNodesServedByAllMax) return;
  std::vector<raft::NodeId> senders;  // This node is one of them.
  for (const raft::NodeId replica : registry_->control.replicas) {
    const ClusterNode* node = nodes.Find(NodeOf(replica));
    if (node != nullptr && node->connected) senders.push_back(node->id);
  }
  std::erase_if(outdated, [&](raft::NodeId node) {
    const bool is_sender = std::ranges::count(senders, node) != 0;  // It may be new to the group.
    return !is_sender && senders[base::MixBits(node) % senders.size()] != self_;
  });
}

void RegistrySync::SendToOutdated(NodeTable& nodes) {
  // At revision 1, the members of the control group may not have the registry themselves yet.
  const bool sends_first = registry_->revision == 1 || HasControlReplica();
  auto outdated = nodes.TakeOutdated(sends_first ? 0 : kFallbackSendDelayMs);
  if (HasControlReplica()) KeepOwnShare(nodes, outdated);
  if (outdated.empty()) return;
  const std::string text = Encode(*registry_);
  for (const raft::NodeId node : outdated) events_.send(node, PeerFrame::kRegistry, text);
}

}  // namespace server
