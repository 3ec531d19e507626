#include "server/cluster/leaders/outage_watch.h"

#include <algorithm>
#include <utility>

#include "server/platform/logging/logging.h"

namespace server {
namespace {

constexpr uint64_t kLogOutageAfterMs = 5'000;  // Shorter outages are ordinary failovers.
constexpr uint64_t kLogOutageEveryMs = 30'000;
constexpr size_t kNamedMax = 8;

}  // namespace

void OutageWatch::Tick(uint64_t now_ms) {
  FindLeaderless(now_ms);
  if (registry_ && leaderless_since_ms_.empty()) {
    outage_since_ms_ = logged_ms_ = 0;
    return;
  }
  if (outage_since_ms_ == 0) outage_since_ms_ = now_ms;
  if (now_ms - outage_since_ms_ < kLogOutageAfterMs) return;
  if (logged_ms_ != 0 && now_ms - logged_ms_ < kLogOutageEveryMs) return;
  logged_ms_ = now_ms;
  logging::Warn("for {} s: {}", (now_ms - outage_since_ms_) / 1000, Describe());
}

// A leader counts only while it says so, because nobody else reports that it has stepped down.
bool OutageWatch::HasLeader(uint32_t partition) const {
  const raft::NodeId id = leaders_.partitions()[partition].leader;
  if (id == nodes_.self().id) return leaders_.LeadsHere(partition);
  const ClusterNode* leader = nodes_.Find(id);
  return leader != nullptr && leader->connected &&
         std::ranges::binary_search(nodes_.entries().at(leader->name).announced.leads, partition,
                                    {}, &Leadership::partition);
}

void OutageWatch::FindLeaderless(uint64_t now_ms) {
  const uint64_t version = nodes_.version() + leaders_.version();
  if (std::exchange(version_, version) == version) return;
  std::erase_if(leaderless_since_ms_,
                [this](const auto& each) { return each.first >= leaders_.partitions().size(); });
  for (uint32_t id = 0; id < leaders_.partitions().size(); ++id) {
    if (HasLeader(id)) {
      leaderless_since_ms_.erase(id);
    } else {
      leaderless_since_ms_.try_emplace(id, now_ms);
    }
  }
}

std::string OutageWatch::Describe() const {
  const std::string outage = registry_ ? DescribeLeaderless() : DescribeUnformed();
  if (outage.empty()) return "";
  std::string absent;
  for (const auto& [name, entry] : nodes_.entries()) {
    const ClusterNode& node = entry.node;
    if (node.connected || (registry_ && !registry_->IsMember(name))) continue;
    absent +=
        (absent.empty() ? "" : ", ") + name + " at " + node.host + ":" + std::to_string(node.port);
  }
  return absent.empty() ? outage : outage + "; not connected: " + absent;
}

std::string OutageWatch::DescribeUnformed() const {
  size_t present = 0;
  for (const auto& [name, entry] : nodes_.entries()) {
    present += entry.node.connected;
    if (entry.announced.cluster.empty()) continue;
    return "cluster " + entry.announced.cluster +
           " is there, and has not taken this node in yet; the leader of its control group logs "
           "why";
  }
  if (settings_.bootstrap_expect == 0) return "no member of a cluster answers on its cluster-port";
  return "the cluster is not formed: " + std::to_string(present) + " of the " +
         std::to_string(settings_.bootstrap_expect) +
         " nodes of bootstrap-expect are here; this node's cluster-port is " +
         std::to_string(settings_.cluster_port);
}

std::string OutageWatch::DescribeLeaderless() const {
  const size_t partitions = leaders_.partitions().size();
  size_t leaderless = 0;
  std::string named;
  for (uint32_t id = 0; id < partitions; ++id) {
    if (!HasLeader(id) && ++leaderless <= kNamedMax) named += " " + std::to_string(id);
  }
  if (leaderless == 0) return "";
  return std::to_string(leaderless) + " of " + std::to_string(partitions) +
         " partitions have no leader:" + named + (leaderless > kNamedMax ? " ..." : "");
}

}  // namespace server
