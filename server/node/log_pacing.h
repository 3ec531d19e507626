// Lets the log grow with the data. A key that is overwritten several times between two checkpoints
// is saved once.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/function_ref.h"
#include "server/platform/config/settings.h"

namespace server {

// How far each thread's log may exceed checkpoint-wal-size. Tiering paces its own checkpoints.
inline uint64_t ExtraLogBytes(const Settings& settings, uint64_t data_bytes,
                              base::FunctionRef<uint64_t()> free_disk_bytes) {
  constexpr uint64_t kFactorMax = 4;  // It bounds the time of a replay.
  const auto usual = static_cast<uint64_t>(settings.checkpoint_wal_size);
  if (settings.checkpoint_wal_size_is_given || !settings.appendonly ||
      settings.tiering != TieringMode::kNo || 2 * data_bytes <= usual)
    return 0;
  // A checkpoint and an RDB file may each need the size of the data.
  const uint64_t spare = std::max(free_disk_bytes(), 2 * data_bytes) - 2 * data_bytes;
  const auto logs = static_cast<uint64_t>(std::max<int64_t>(settings.threads, 1));
  return std::min(std::min(2 * data_bytes, kFactorMax * usual) - usual, spare / 4) / logs;
}

}  // namespace server
