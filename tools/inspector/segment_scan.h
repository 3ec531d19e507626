// Walks through one segment of a shared log, record by record, past what is damaged.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "storage/disk/file.h"
#include "storage/wal/shared_log_format.h"

namespace inspector {

// What a segment holds of one partition.
struct PartitionRecords {
  uint64_t entries = 0;
  uint64_t hard_states = 0;
  uint64_t resets = 0;
  uint64_t releases = 0;
  uint64_t states = 0;
  uint64_t payload_bytes = 0;  // Of the entries.
  raft::Position lowest;       // Entry; {0,0} when there is none.
  raft::Position highest;
};

struct SegmentReport {
  uint64_t number = 0;
  std::string path;
  uint64_t bytes = 0;  // Of the file.
  std::optional<storage::SegmentHeader> header;
  std::string header_damage;  // Why there is no header.
  uint64_t batches = 0;
  uint64_t records = 0;  // Batch headers not counted.
  uint64_t first_batch = 0;
  uint64_t last_batch = 0;
  uint64_t durable_batch = 0;   // Some batch here says that all up to this one were synced.
  uint64_t end_offset = 0;      // Behind the last whole batch.
  uint64_t trailing_bytes = 0;  // From there to the last byte that is not zero: a torn write.
  struct Damage {
    uint64_t offset = 0;
    std::string what;
  };
  std::vector<Damage> damage;  // Before the end.
  std::map<storage::PartitionId, PartitionRecords> partitions;
};

using OnRecord = std::function<void(uint64_t offset, const storage::BatchHeader& batch,
                                    const storage::Record& record)>;

// `seed` is the segment's. Records that cannot be trusted are not shown to `on_record`, which may
// be null.
SegmentReport ScanSegment(const storage::File& file, uint64_t number, uint64_t seed,
                          const OnRecord& on_record);

}  // namespace inspector
