// The nodes that this node knows, including itself and nodes that are not members yet.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "server/cluster/cluster_events.h"
#include "server/platform/config/settings.h"

namespace server {

class NodeTable {
 public:
  struct Entry {
    ClusterNode node;
    Announcement announced;  // The latest. Empty for this node and for a peer not heard yet.
    uint64_t heard_at_revision = 0;  // The local registry revision when it was recorded.
    uint64_t disconnected_since_ms = 0;
    uint64_t responsive_since_ms = 0;  // When it was last connected or heard again.
    uint64_t outdated_since_ms = 0;    // 0 unless the peer announces an older registry.
    uint64_t registry_sent_ms = 0;
  };
  enum class Update { kNone, kAnnouncementOnly, kTopology };

  NodeTable(const Settings& settings, const std::string& name,
            const std::optional<Registry>& registry, const ClusterEvents& events);
  NodeTable(const NodeTable&) = delete;

  const ClusterNode& self() const { return self_; }
  const std::map<std::string, Entry>& entries() const { return entries_; }  // By name.
  const ClusterNode* Find(raft::NodeId id) const;  // Null if the node is unknown.
  // The names of the members that have been disconnected for kGoneAfterMs, sorted.
  std::vector<std::string> AbsentMembers() const;
  // This node's own; see Healer.
  const HealingReport& healing_report() const { return healing_report_; }
  const HealingPolicy& healing_policy() const { return healing_policy_; }
  void SetHealing(HealingReport report, HealingPolicy policy);
  // Increases whenever a node or its announcement changes. Callers use it to cache results.
  uint64_t version() const { return version_; }

  // Records an announcement and says what it changed. See Cluster::OnAnnouncement for `from`.
  Update OnAnnouncement(const Announcement& announcement, int64_t wall_ms, const std::string& from);
  // Adds the members of a new registry, and drops the nodes of other clusters.
  void OnRegistryChanged();

  // These return whether the topology changed.
  bool OnReached(const Announcement& announcement, const std::string& host);
  bool SetUnfit(Unfit unfit);
  bool SetMemoryLevel(uint64_t bytes);
  bool PollConnections(uint64_t now_ms);

  // Drops nodes that never became members and have been disconnected for a minute.
  void DropAbsentNonMembers();
  // Returns the listed nodes whose registry has been outdated or missing for `delay_ms`. A node is
  // returned at most twice a second.
  std::vector<raft::NodeId> TakeOutdated(uint64_t delay_ms);

 private:
  Entry& FindOrAdd(const std::string& name);
  void Reindex();
  bool Rejects(const Announcement& announcement) const;

  const std::optional<Registry>& registry_;
  const ClusterEvents& events_;
  uint64_t now_ms_ = 0;
  uint64_t version_ = 1;
  std::map<std::string, Entry> entries_;
  std::unordered_map<raft::NodeId, const ClusterNode*> by_id_;
  ClusterNode& self_;  // Refers into entries_.
  HealingReport healing_report_;
  HealingPolicy healing_policy_;
};

// See RegistryNode::stable_name.
std::string StableNameOf(const ClusterNode& node);

}  // namespace server
