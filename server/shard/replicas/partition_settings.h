// Translates the settings into the options of partitions and logs.
#pragma once

#include <cstdint>

#include "server/api/shard_state.h"
#include "server/partition/host/partition_host.h"
#include "server/platform/config/settings.h"
#include "server/transaction/coordinator/environment.h"

namespace server {

PartitionHost::Live LiveOptionsOf(const Settings& settings, uint32_t partitions);
storage::EvictionPolicy EvictionOf(const Settings& settings);
storage::AccessClock::Kind AccessKindOf(const Settings& settings);
storage::SyncMode SyncModeOf(const Settings& settings);
// The classes of KeyEvent that notify-keyspace-events publishes.
uint16_t EventClassesOf(const Settings& settings);

WorkspaceOptions WorkspaceOptionsOf(const ShardState& state, const storage::AccessClock& clock);

// Whether the death of one node can make the partition go on with misses.
bool MayRestartEmpty(const ShardState& state, uint32_t partition);

}  // namespace server
