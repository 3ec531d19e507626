// How a node divides its memory among keys, log entries and clients.
#pragma once

#include <cstdint>

#include "server/platform/config/settings.h"
#include "server/shard/shard_group.h"

namespace server {

// The bytes that all keyspaces of the node may take now: the lower of maxmemory and what
// maxmemory-process leaves. 0 means no limit. Any thread may call it.
uint64_t DataBudget(const ShardGroup& group, const Settings& settings);

// Of maxmemory-process. Without that, most of the machine is the limit.
MemoryParts MemoryPartsOf(const Settings& settings);
MemoryParts MemoryPartsOf(const Settings& settings, uint64_t limit);  // If it had that value.

size_t LogMemoryOf(const Settings& settings);  // wal-memory-size, or its automatic value.

// The bound of each queue in which commands or messages wait for a leader or a lock.
size_t WaitingBytesMax(const Settings& settings);

// The bytes that all clients may hold. 0 means no limit.
uint64_t ClientBudget(const Settings& settings, MemoryPressure pressure);

uint64_t MostOverShards(const ShardGroup& group, Counter ShardMemory::*counter);

uint64_t SumOverShards(const ShardGroup& group, Counter ShardMemory::*counter,
                       uint64_t (Counter::*read)() const = &Counter::get);

}  // namespace server
