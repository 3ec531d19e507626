#include "server/cluster/leaders/leader_balancer.h"

#include <algorithm>
#include <utility>

#include "server/platform/logging/logging.h"

namespace server {
namespace {

constexpr uint64_t kBalanceEveryMs = 500;
// A new leader stays for a while, so that leadership does not oscillate.
constexpr uint64_t kLeadBeforeTransferMs = 1500;
constexpr size_t kTransfersAtOnce = 2;
constexpr uint64_t kShedEveryMs = 100;
// A transfer blocks reads and writes, so a failed one is retried with a backoff.
constexpr uint64_t kShedRetryMs = 250;
constexpr uint64_t kShedRetryMsMax = 32'000;

}  // namespace

void LeaderBalancer::Tick(const Registry& registry, uint64_t client_rate, uint64_t now_ms) {
  if (ShedsLeaderships(nodes_.self().unfit)) return Shed(registry, now_ms);
  shedding_.clear();
  Balance(registry, now_ms);
  FollowClients(BusiestReplica(registry, client_rate, now_ms), now_ms);
}

// Returns the replica that should be the master of one Redis instead of this one, or kNobody.
// Clients of Sentinel find the master by themselves.
raft::NodeId LeaderBalancer::BusiestReplica(const Registry& registry, uint64_t own_rate,
                                            uint64_t now_ms) const {
  constexpr uint64_t kRateMin = 100;
  raft::NodeId busiest = raft::kNobody;
  if (!settings_.one_redis() || settings_.sentinel_port != 0 || registry.placements.size() != 1 ||
      leaders_.Find(kMasterPartition)->leader != nodes_.self().id)
    return busiest;
  uint64_t rate = std::max(2 * own_rate, kRateMin);
  for (const auto& [name, entry] : nodes_.entries()) {
    const ClusterNode& node = entry.node;
    const raft::NodeId replica = registry.placements[kMasterPartition].ReplicaOn(node.id);
    if (entry.announced.measures.client_rate <= rate || replica == raft::kNobody ||
        !node.connected || node.unfit != Unfit::kNo ||
        IsWithheld(node.id, kMasterPartition, now_ms))
      continue;
    rate = entry.announced.measures.client_rate;
    busiest = replica;
  }
  return busiest;
}

// The wait doubles each time, because clients that prefer a replica would chase the master around.
void LeaderBalancer::FollowClients(raft::NodeId busiest, uint64_t now_ms) {
  constexpr uint64_t kFirstWaitMs = 60'000;
  constexpr int kDoublingsMax = 10;
  constexpr uint64_t kAskForMs = 4000;  // The successor may have to catch up or warm up.
  const uint64_t due_ms = busiest_since_ms_ + (kFirstWaitMs << times_followed_);
  const bool has_asked = asked_ms_ >= due_ms;
  if (busiest != busiest_ || now_ms > due_ms + kAskForMs) {
    if (has_asked) times_followed_ = std::min(times_followed_ + 1, kDoublingsMax);
    busiest_ = busiest;
    busiest_since_ms_ = now_ms;
    return;
  }
  if (busiest == raft::kNobody || now_ms < std::max(due_ms, asked_ms_ + kBalanceEveryMs)) return;
  if (!has_asked)
    logging::Info("node {} has most clients, and is to be the master",
                  nodes_.Find(NodeOf(busiest))->name);
  asked_ms_ = now_ms;
  events_.transfer(kMasterPartition, busiest);
}

void LeaderBalancer::Withhold(raft::NodeId node, std::optional<uint32_t> partition,
                              uint64_t until_ms) {
  std::erase_if(withheld_until_ms_, [&](const auto& hold) {
    return hold.second <= last_run_ms_ || (!partition && hold.first.first == node);
  });
  withheld_until_ms_[{node, partition}] = until_ms;
}

// A hold on one partition is newer than one on all, so it decides.
bool LeaderBalancer::IsWithheld(raft::NodeId node, uint32_t partition, uint64_t now_ms) const {
  auto hold = withheld_until_ms_.find({node, partition});
  if (hold == withheld_until_ms_.end()) hold = withheld_until_ms_.find({node, std::nullopt});
  return hold != withheld_until_ms_.end() && now_ms < hold->second;
}

void LeaderBalancer::FindMisplaced() {
  if (std::exchange(leaders_version_, leaders_.version()) == leaders_.version()) return;
  const raft::NodeId self = nodes_.self().id;
  misplaced_.clear();
  for (uint32_t id = 0; id < leaders_.partitions().size(); ++id) {
    const PartitionPlacement& group = leaders_.partitions()[id];
    if (group.leader == self && group.replicas.front() != self) misplaced_.push_back(id);
  }
}

// Returns a few leaderships to their preferred nodes, if those are connected and at least as fit.
// A node that is behind gets none, because it may not accept clients yet.
void LeaderBalancer::Balance(const Registry& registry, uint64_t now_ms) {
  if (now_ms - last_run_ms_ < kBalanceEveryMs) return;
  last_run_ms_ = now_ms;
  FindMisplaced();
  size_t transfers = 0;
  for (const uint32_t id : misplaced_) {
    // Moving the master back would undo SENTINEL FAILOVER, and make its clients reconnect.
    if (id == kMasterPartition && settings_.one_redis()) continue;
    if (registry.map.MoveOf(id) != nullptr) continue;  // A new leader would copy the slots again.
    if (now_ms - leads_since_ms_[id] < kLeadBeforeTransferMs) continue;
    const raft::NodeId preferred = registry.placements[id].replicas.front();
    const ClusterNode* node = nodes_.Find(NodeOf(preferred));
    if (node == nullptr || !events_.connected(node->id)) continue;
    if (node->unfit > nodes_.self().unfit || node->unfit >= Unfit::kBehind) continue;
    if (IsWithheld(node->id, id, now_ms)) continue;
    leads_since_ms_[id] = now_ms;  // Delays the retry if the transfer fails.
    events_.transfer(id, preferred);
    if (++transfers == kTransfersAtOnce) return;
  }
}

// A full disk blocks writes, so all leaderships move at once. Otherwise a few move at a time.
void LeaderBalancer::Shed(const Registry& registry, uint64_t now_ms) {
  if (now_ms - last_run_ms_ < kShedEveryMs) return;
  last_run_ms_ = now_ms;
  const bool all = nodes_.self().unfit == Unfit::kFull;
  size_t transfers = 0;
  for (uint32_t id = 0; id < registry.placements.size() && (all || transfers < kTransfersAtOnce);
       ++id) {
    if (HandOver(id, registry.placements[id].replicas, now_ms)) ++transfers;
  }
  HandOver(kControlGroup, registry.control.replicas, now_ms);
}

// Picks the fittest replica that is fitter than this node. A replica that has fallen behind cannot
// take over, and that is not known here, so retries rotate among equally fit replicas.
bool LeaderBalancer::HandOver(uint32_t partition, const std::vector<raft::NodeId>& replicas,
                              uint64_t now_ms) {
  const ClusterNode& self = nodes_.self();
  if (leaders_.Find(partition)->leader != self.id) {
    shedding_.erase(partition);
    return false;
  }
  Backoff& backoff = shedding_[partition];
  if (now_ms < backoff.next_ms) return false;
  std::vector<raft::NodeId> best;
  Unfit least = self.unfit;
  for (const raft::NodeId replica : replicas) {
    const ClusterNode* node = nodes_.Find(NodeOf(replica));
    if (node == nullptr || node->id == self.id || !events_.connected(node->id)) continue;
    if (node->unfit >= least && (best.empty() || node->unfit > least)) continue;
    if (node->unfit < least) best.clear();
    least = node->unfit;
    best.push_back(replica);
  }
  if (best.empty()) return false;
  backoff.next_ms = now_ms + std::min(kShedRetryMs << backoff.tries, kShedRetryMsMax);
  events_.transfer(partition, best[backoff.tries % best.size()]);
  if ((kShedRetryMs << backoff.tries) < kShedRetryMsMax) ++backoff.tries;
  return true;
}

}  // namespace server
