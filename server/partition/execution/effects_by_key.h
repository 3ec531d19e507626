// Logs an effect on several keys as effects on one key each, where keys must not depend on others:
//
// - The target of a move of slots can apply only effects on one key. A queue is too large to be
//   copied again for each element.
// - A replay reads the inputs of SUNIONSTORE and the like from their value files. If an input is
//   damaged, the result is lost too, unless a peer has it. A partition without peers therefore logs
//   the result. It does so even if the inputs are in memory, because a replay may have to rebuild
//   them from older values on disk.
#pragma once

#include <span>
#include <string_view>

#include "server/partition/execution/open_entry.h"
#include "server/partition/execution/partition_state.h"

namespace server {

// These three return false if they have logged nothing. The effect must have run.

// For a move of one element between two lists or sets.
bool LogSplitMove(storage::Keyspace& keyspace, int database,
                  std::span<const std::string_view> effect, OpenEntry& entry);
// For any other effect on several values. It logs the keys that the effect has changed, if they fit
// into the entry and into memory.
bool LogResults(PartitionState& state, int database, std::span<const std::string_view> effect,
                OpenEntry& entry);

inline bool LogByKey(PartitionState& state, int database, std::span<const std::string_view> effect,
                     OpenEntry& entry) {
  storage::Keyspace& keyspace = state.keyspace();
  const bool uses_files =
      keyspace.rates().memory_per_disk_byte != 0 || keyspace.tally().record_bytes != 0;
  if (uses_files && state.options().log_effects && state.core().configuration().voters.size() == 1)
    return LogSplitMove(keyspace, database, effect, entry) ||
           LogResults(state, database, effect, entry);
  return entry.listener() != nullptr && LogSplitMove(keyspace, database, effect, entry);
}

}  // namespace server
