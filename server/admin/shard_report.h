// What one shard says of itself for probes and metrics: plain values, so that they can leave its
// thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "raft/core/types.h"
#include "server/client/shard_stats.h"
#include "server/commands/api/services.h"
#include "server/commands/observing/command_times.h"
#include "server/commands/observing/histogram.h"
#include "storage/wal/shared_log.h"

namespace server {

struct PartitionReport {
  uint32_t id = 0;
  bool control = false;  // The control group: it has no slots.
  bool loaded = false;   // The rest counts only then.
  bool serving = false;  // This replica leads and serves.
  bool has_leader = false;
  bool voter = false;
  // Entries that this replica has still to get or to run, as far as it was told.
  uint64_t entries_behind = 0;
  raft::Term term = 0;
  raft::Index last = 0;
  raft::Index commit = 0;
  raft::Index executed = 0;
};

enum class ReportKind {
  kAlive,       // Nothing but that the shard takes letters.
  kPartitions,  // How its partitions are.
  kAll,
};

struct ShardReport {
  std::vector<PartitionReport> partitions;

  // With kAll.
  struct DatabaseReport {
    uint64_t keys = 0;
    uint64_t expiring = 0;
  };
  std::map<int, DatabaseReport> databases;
  std::vector<CommandStat> commands;  // Some twice, if statistics were reset.
  Histogram sync_times;
  Histogram gate_times;
  std::vector<LinkStatus> links;
  std::map<raft::NodeId, PeerTraffic> traffic;
  uint64_t checkpoint_failed = 0;  // Partitions whose last one did.
};

// What INFO shows of a shard.
struct InfoReport {
  std::string counters;  // Lines "name=value", to be added up.
  std::vector<CommandStat> commands;
  std::set<std::string> tracked_prefixes;  // Of clients that track with BCAST.
  uint64_t largest_input_bytes = 0;        // Of one client.
  uint64_t largest_output_bytes = 0;
};

class Shard;
ShardReport ReportOf(Shard& shard, ReportKind kind);

}  // namespace server
