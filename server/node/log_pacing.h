// Lets the log grow with the data, as far as the disk allows. A key that is overwritten several
// times between two checkpoints is saved once.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>

#include "server/platform/config/settings.h"

namespace server {

// How far each thread's log may exceed checkpoint-wal-size. Tiering paces its own checkpoints.
inline uint64_t ExtraLogBytes(const Settings& settings, uint64_t data_bytes,
                              uint64_t free_disk_bytes) {
  constexpr uint64_t kFactorMax = 4;  // It bounds the time of a replay.
  const auto usual = static_cast<uint64_t>(settings.checkpoint_wal_size);
  if (settings.checkpoint_wal_size_is_given || !settings.appendonly ||
      settings.tiering != TieringMode::kNo || 2 * data_bytes <= usual)
    return 0;
  // A checkpoint and an RDB file may each need the size of the data.
  const uint64_t spare = std::max(free_disk_bytes, 2 * data_bytes) - 2 * data_bytes;
  const auto logs = static_cast<uint64_t>(std::max<int64_t>(settings.threads, 1));
  return std::min(std::min(2 * data_bytes, kFactorMax * usual) - usual, spare / 4) / logs;
}

// A log needs two segments, and frees only whole ones. Some file systems report no capacity.
inline int64_t SegmentBytesMax(uint64_t disk_bytes, uint32_t logs) {
  if (disk_bytes == 0) return INT64_MAX;
  return static_cast<int64_t>(std::bit_floor(std::max<uint64_t>(disk_bytes / 16 / logs, 1 << 20)));
}

// Each thread's log takes a checkpoint once it is larger than its share of the free disk. Otherwise
// it could fill a small disk with entries that a checkpoint would free.
inline uint64_t LogBytesMax(const Settings& settings, uint64_t free_disk_bytes, uint32_t logs) {
  return std::max(free_disk_bytes / logs, static_cast<uint64_t>(settings.wal_segment_size));
}

}  // namespace server
