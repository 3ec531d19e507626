#include "server/shard/memory/limit_room.h"

#include <algorithm>

#include "server/sampling/key_report.h"
#include "server/shard/memory/data_budget.h"
#include "server/shard/tiering/compression.h"

namespace server {

// The program and the pool take their parts of maxmemory-process first. If both limits are set, the
// lower one is the one to change, and the other still applies.
overview::MemoryLimit MemoryLimitOf(ShardLoop& loop) {
  const Settings& settings = loop.settings();
  const auto maxmemory = static_cast<uint64_t>(settings.maxmemory);
  const uint64_t process = settings.process_bytes_max();
  const uint64_t of_process = process != 0 ? loop.shared().memory.data_budget.load() : 0;
  const uint64_t used = std::max(loop.group().Sum(&ShardStats::keyspace_bytes),
                                 SumOverShards(loop.group(), &ShardMemory::charged_bytes));
  if (used == 0 || maxmemory + of_process == 0) return {};
  const bool is_process = maxmemory == 0 || (of_process != 0 && of_process < maxmemory);
  const uint64_t other = is_process ? maxmemory : of_process;
  const uint64_t program = Excess(process, MemoryPartsOf(settings).pool + of_process);
  overview::MemoryLimit limit{
      .setting = is_process ? "maxmemory-process" : "maxmemory",
      .bytes = is_process ? process : maxmemory,
      .room = {},
      .may_begin_compressing = CompressionOf(loop.state()) == CompressionMode::kAuto &&
                               !loop.shared().memory.compresses};
  for (const double factor : kSizeFactors) {
    auto room = static_cast<uint64_t>(factor * static_cast<double>(limit.bytes));
    if (is_process) {
      const MemoryParts parts = MemoryPartsOf(settings, room);
      room = std::max(Excess(room, parts.pool + program), parts.keys_min());
    }
    if (other != 0) room = std::min(room, other);
    limit.room.push_back(static_cast<double>(room) / static_cast<double>(used));
  }
  return limit;
}

}  // namespace server
