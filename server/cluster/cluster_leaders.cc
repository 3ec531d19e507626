// Cluster: hands leaderships over to the preferred replicas, and away from this node while it is
// unfit to lead (docs/internals/failover.md).
#include <algorithm>

#include "server/cluster/cluster.h"
#include "server/logging/logging.h"

namespace server {
namespace {

constexpr uint64_t kBalanceEveryMs = 500;
constexpr uint64_t kLeadBeforeTransferMs =
    1500;  // A leader just elected stays for a while: no back and forth.
constexpr size_t kTransfersAtOnce = 2;
constexpr uint64_t kLeaveEveryMs = 100;
// While a transfer is tried nothing is served, reads neither: one that fails is not tried at once.
constexpr uint64_t kLeaveAgainMs = 250;
constexpr uint64_t kLeaveAgainMsMax = 32'000;

// What a node that leads is left for. A node that is behind leads nothing that it has not run, and
// one that stops sees to it itself.
bool IsLeft(Unfit unfit) {
  return unfit == Unfit::kBusy || unfit == Unfit::kSlow || unfit == Unfit::kFull;
}

}  // namespace

bool Cluster::KnowsLeaders() const {
  return std::all_of(places_.begin(), places_.end(), [this](const PartitionPlacement& place) {
    return std::any_of(nodes_.begin(), nodes_.end(), [&](const auto& entry) {
      const ClusterNode& node = entry.second;
      return node.id == place.leader && (node.id == self() || node.has_address());
    });
  });
}

void Cluster::SetUnfit(Unfit unfit) {
  ClusterNode& own = nodes_.at(name_);
  if (own.unfit == unfit) return;
  if (IsLeft(unfit)) {
    logging::Warn("this node had better not lead: {}", WordOf(unfit));
  } else if (IsLeft(own.unfit)) {
    logging::Info("this node may lead again: it was {}", WordOf(own.unfit));
  }
  own.unfit = unfit;
  changed_ = announce_soon_ = true;
}

void Cluster::SetMemoryLevel(uint64_t bytes) {
  ClusterNode& own = nodes_.at(name_);
  changed_ = changed_ || own.memory_level != bytes;
  own.memory_level = bytes;
}

// Null: never heard of.
const ClusterNode* Cluster::NodeWithId(raft::NodeId id) const {
  for (const auto& [name, node] : nodes_) {
    if (node.id == id) return &node;
  }
  return nullptr;
}

void Cluster::MoveLeaders() {
  if (!formed()) return;
  if (IsLeft(nodes_.at(name_).unfit)) return LeaveLeaderships();
  leaving_.clear();
  // Moving the only leader back would spread no load, and would undo SENTINEL FAILOVER.
  if (!settings_.cluster_standalone) BalanceLeaders();
}

// Leaderships go to where the ring wants them, a few at a time, once their node is there, settled
// and no worse than this one.
void Cluster::BalanceLeaders() {
  if (now_ms_ - last_balance_ms_ < kBalanceEveryMs) return;
  last_balance_ms_ = now_ms_;
  size_t transfers = 0;
  for (uint32_t id = 0; id < places_.size() && transfers < kTransfersAtOnce; ++id) {
    const PartitionPlacement& place = places_[id];
    const raft::NodeId preferred = registry_->places[id].replicas.front();
    if (place.leader != self() || NodeOf(preferred) == self()) continue;
    if (now_ms_ - leads_since_ms_[id] < kLeadBeforeTransferMs ||
        !events_.connected(NodeOf(preferred)))
      continue;
    const ClusterNode* node = NodeWithId(NodeOf(preferred));
    if (node == nullptr || node->unfit > nodes_.at(name_).unfit) continue;
    if (node->unfit == Unfit::kStopping) continue;
    leads_since_ms_[id] = now_ms_;  // If it fails, not again at once.
    events_.transfer(id, preferred);
    ++transfers;
  }
}

// On a full disk all at once: what is led here cannot be written. Else a few at a time, since it
// can.
void Cluster::LeaveLeaderships() {
  if (now_ms_ - last_balance_ms_ < kLeaveEveryMs) return;
  last_balance_ms_ = now_ms_;
  const bool all = nodes_.at(name_).unfit == Unfit::kFull;
  size_t transfers = 0;
  for (uint32_t id = 0; id < places_.size() && (all || transfers < kTransfersAtOnce); ++id) {
    if (Leave(id, places_[id].leader, registry_->places[id])) ++transfers;
  }
  Leave(kControlGroup, control_.leader, registry_->control);
}

// To the fittest, if that is better than to stay. Who is not in step with the log cannot take it,
// and that is not known here: those who are equally fit are asked in turn.
bool Cluster::Leave(uint32_t partition, raft::NodeId leader, const RegistryPlace& place) {
  if (leader != self()) {
    leaving_.erase(partition);
    return false;
  }
  Leaving& leaving = leaving_[partition];
  if (now_ms_ < leaving.next_ms) return false;
  std::vector<raft::NodeId> best;
  Unfit least = nodes_.at(name_).unfit;
  for (const raft::NodeId replica : place.replicas) {
    const ClusterNode* node = NodeWithId(NodeOf(replica));
    if (node == nullptr || node->id == self() || !events_.connected(node->id)) continue;
    if (node->unfit >= least && (best.empty() || node->unfit > least)) continue;
    if (node->unfit < least) best.clear();
    least = node->unfit;
    best.push_back(replica);
  }
  if (best.empty()) return false;
  leaving.next_ms = now_ms_ + std::min(kLeaveAgainMs << leaving.tries, kLeaveAgainMsMax);
  events_.transfer(partition, best[leaving.tries % best.size()]);
  if ((kLeaveAgainMs << leaving.tries) < kLeaveAgainMsMax) ++leaving.tries;
  return true;
}

}  // namespace server
