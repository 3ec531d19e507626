// What the registry records about healing, and what nodes announce for it.
// See docs/internals/healing.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/partition/replica/replica_id.h"

namespace server {

// CLUSTER MAINTENANCE. Of two requests, the one with the higher stamp counts.
struct MaintenanceWindow {
  uint64_t stamp = 0;
  uint64_t until_ms = 0;  // Unix.
  bool operator==(const MaintenanceWindow&) const = default;
};

// A partition of a cache that has continued without its majority.
struct GroupRestart {
  uint64_t revision = 0;
  raft::Term term = 0;                // The heir leads in this term, above all of the old group's.
  raft::NodeId heir = raft::kNobody;  // A replica: a survivor, or a new and empty one.
  // These replicas, and older ones on their nodes, must be wiped at once.
  std::vector<raft::NodeId> discarded = {};
  bool operator==(const GroupRestart&) const = default;

  bool Discards(raft::NodeId replica) const;
};

// The last revisions at which a partition continued after it had lost a majority of its replicas.
struct DataLoss {
  uint64_t recovered = 0;  // From a replica that may lack writes.
  uint64_t emptied = 0;
  uint64_t tolerated = 0;  // Either kind, under settings that allowed for it.
  bool operator==(const DataLoss&) const = default;
};

struct HealingRecord {
  MaintenanceWindow maintenance = {};
  // By partition. Old releases have dropped entries, so a missing one proves nothing.
  std::map<uint32_t, DataLoss> losses = {};
  uint64_t leases_since = 0;  // From this revision on, a node serves only with a lease. 0: never.
  bool leases_known = false;  // All nodes that may serve have that revision.
  uint64_t lease_floor = 0;   // A node with an older revision gets no lease.
  uint64_t restart_count = 0;
  // These nodes get no lease, and their partitions ignore them. By node id, the revision of that.
  std::map<raft::NodeId, uint64_t> fenced = {};
  std::map<uint32_t, GroupRestart> restarts = {};  // By partition, until all have acted on them.
  bool operator==(const HealingRecord&) const = default;

  const GroupRestart* RestartOf(uint32_t partition) const;  // Null if there is none.
  // Whether a node that announces this leadership cannot serve it.
  bool Overrules(raft::NodeId node, uint32_t partition, raft::Term term) const;
};

// A node's room for more replicas.
struct NodeRoom {
  uint64_t stored_bytes = 0;
  uint64_t spare_bytes = UINT64_MAX;
  bool operator==(const NodeRoom&) const = default;
};

// A lost replica has acknowledged no entry beyond `last`, and never will. That stays true when the
// replica is wiped.
//
// A node knows this after a warm stop, if only the replica's checkpoint is damaged, and if it loses
// a follower without a log while it runs. After a crash without a log, it does not.
struct LogEnd {
  Generation generation = 0;
  raft::Position last;
  bool operator==(const LogEnd&) const = default;
};
using LogEnds = std::map<uint32_t, LogEnd>;  // By partition.

struct HealingReport {
  std::vector<raft::NodeId> overdue = {};  // The members not reached for heal-after, sorted.
  // The members whose leases from this node have ended, sorted. Nullopt if it has granted none.
  std::optional<std::vector<raft::NodeId>> lapsed = {};
  NodeRoom room = {};
  MaintenanceWindow maintenance = {};  // A pending request.
  bool restarts_with_data = false;     // It is shutting down, and keeps its logs.
  LogEnds log_ends = {};
  bool operator==(const HealingReport&) const = default;

  std::optional<raft::Position> LogEndOf(uint32_t partition, raft::NodeId replica) const;
};

// What follows from one node's settings and clocks.
struct HealingPolicy {
  bool rebuilds = false;     // heal-after
  bool with_misses = false;  // heal-with-misses
  bool maintenance = false;
  bool may_lose_keys = false;              // It is a cache.
  bool may_lose_writes = false;            // It keeps no log.
  bool control_stops = false;              // Too few of its voters keep running.
  std::set<raft::NodeId> restarting = {};  // These will probably return soon with their data.
  bool operator==(const HealingPolicy&) const = default;
};

std::string Encode(const HealingRecord& record);
std::string Encode(const HealingReport& report);
// These read one line, and ignore other keys. The input is untrusted. False: it is malformed.
bool ReadLine(std::string_view key, std::string_view value, HealingRecord& record);
bool ReadLine(std::string_view key, std::string_view value, HealingReport& report);

}  // namespace server
