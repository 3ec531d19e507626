// Cluster: what an operator should hear of while it lasts: who is not there, and what waits for it.
#include <algorithm>
#include <set>

#include "server/cluster/cluster.h"
#include "server/logging/logging.h"

namespace server {
namespace {

constexpr uint64_t kTroubleLastsMs = 5'000;  // Shorter ones are failovers, as they should be.
constexpr uint64_t kTellEveryMs = 30'000;
constexpr size_t kNamedMax = 8;

}  // namespace

std::string Cluster::Trouble() const {
  std::string absent;
  std::set<raft::NodeId> present;
  for (const auto& [name, node] : nodes_) {
    if (node.connected) present.insert(node.id);
    const bool counts = !registry_ || registry_->IsMember(name);
    if (node.connected || !counts) continue;
    absent +=
        (absent.empty() ? "" : ", ") + name + " at " + node.host + ":" + std::to_string(node.port);
  }
  std::string trouble;
  const auto member = std::ranges::find_if(
      peers_, [](const auto& peer) { return !peer.second.said.cluster.empty(); });
  if (!formed() && member != peers_.end()) {
    trouble =
        "cluster " + member->second.said.cluster +
        " is there, and has not taken this node in yet; the leader of its control group logs why";
  } else if (!formed()) {
    trouble = "the cluster is not formed: " + std::to_string(present.size()) + " of the " +
              std::to_string(settings_.bootstrap_expect) + " nodes of bootstrap-expect are here";
  } else {
    size_t leaderless = 0;
    std::string named;
    for (size_t id = 0; id < places_.size(); ++id) {
      // Of who cannot be reached it is not known whether it leads any more.
      const raft::NodeId leader = places_[id].leader;
      const bool closed = leader == self() && IsLostHere(static_cast<uint32_t>(id));
      if (present.contains(leader) && !closed) continue;
      if (++leaderless <= kNamedMax) named += " " + std::to_string(id);
    }
    if (leaderless == 0) return "";
    trouble = std::to_string(leaderless) + " of " + std::to_string(places_.size()) +
              " partitions have no leader:" + named + (leaderless > kNamedMax ? " ..." : "");
  }
  return absent.empty() ? trouble : trouble + "; not connected: " + absent;
}

void Cluster::TellOfTrouble() {
  const std::string trouble = Trouble();
  if (trouble.empty()) {
    trouble_since_ms_ = 0;
    return;
  }
  if (trouble_since_ms_ == 0) {
    trouble_since_ms_ = now_ms_;
    trouble_told_ms_ = 0;
  }
  if (now_ms_ - trouble_since_ms_ < kTroubleLastsMs) return;
  if (trouble_told_ms_ != 0 && now_ms_ - trouble_told_ms_ < kTellEveryMs) return;
  trouble_told_ms_ = now_ms_;
  logging::Warn("for {} s: {}", (now_ms_ - trouble_since_ms_) / 1000, trouble);
}

}  // namespace server
