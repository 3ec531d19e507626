// Everything outside a coordinator that it uses. None of it does I/O.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "discovery/partition_map.h"
#include "discovery/slots.h"
#include "server/partition/execution/command_batch.h"
#include "server/partition/execution/command_services.h"
#include "server/partition/execution/deferred.h"
#include "server/partition/execution/partition_state.h"

namespace server {

inline constexpr std::string_view kNoMemoryToReadError =
    "OOM The server lacks the memory to read so much from other partitions: read less at once, or "
    "raise maxmemory-work";

class JoinedKeys;
class KeySampler;

// The settings for commands that run in a Workspace.
struct WorkspaceOptions {
  storage::Thresholds thresholds = {};
  int databases = storage::kDatabases;
  uint64_t hash_seed = 0;  // Equal on all nodes, so that a script's SCAN can continue on any.
  const storage::AccessClock* access_clock = nullptr;
  base::BudgetRef memory;
  // A value up to this size travels with its lock, because that costs less than another round trip.
  size_t small_bytes_max = 2 << 10;
  // A participant serves no other client while it encodes a piece of a value.
  size_t piece_bytes = 4 << 20;
  // RENAME and COPY stage a value with this much memory, unless there are Redis replicas.
  size_t staged_bytes_min = 8 << 20;
};

struct CoordinatorEnvironment {
  const IterationTime& time;
  const discovery::PartitionMap& map;
  CommandServices& services;
  // Takes a command to the partition's leader. It must be answered once, unless it blocks.
  std::function<void(uint32_t partition, Deferred command)> submit;
  CommandBatchTransport& batches;
  uint32_t shard = 0;
  WorkspaceOptions workspace;
  // Optional. Whether this node leads the partition, so that a step there needs no message.
  std::function<bool(uint32_t partition)> leads = nullptr;
  // Optional. Calls Coordinator::Tick after a time that may be shorter than its usual interval.
  std::function<void(uint64_t delay_ms)> tick_after = nullptr;
  KeySampler* sampler = nullptr;  // Optional.
  // Optional. Whether the death of a node can make the partition continue without its data.
  std::function<bool(uint32_t partition)> may_restart_empty = nullptr;
  // Optional. Whether a read of an absent key causes a notification.
  std::function<bool()> notifies_misses = nullptr;
  // Optional. Whether steps name their WriteKind: the cluster is a store, and its protocol has
  // that.
  std::function<bool()> names_write_kinds = nullptr;
  JoinedKeys* joined = nullptr;  // Null unless the cluster learns which keys to keep together.

  uint32_t PartitionOf(std::string_view key) const { return map.OwnerOf(key); }
};

}  // namespace server
