// Scans one segment of a shared log record by record, and continues past damage.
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

// One partition's records in a segment.
struct PartitionRecords {
  uint64_t entries = 0;
  uint64_t hard_states = 0;
  uint64_t resets = 0;
  uint64_t releases = 0;
  uint64_t states = 0;
  uint64_t payload_bytes = 0;  // Summed over the entries.
  raft::Position lowest;       // The lowest entry; {0,0} if there is none.
  raft::Position highest;
};

struct SegmentReport {
  uint64_t number = 0;
  std::string path;
  uint64_t bytes = 0;  // The file size.
  std::optional<storage::SegmentHeader> header;
  std::string header_damage;  // Why there is no header.
  uint64_t batches = 0;
  uint64_t records = 0;  // Batch headers not counted.
  uint64_t first_batch = 0;
  uint64_t last_batch = 0;
  uint64_t durable_batch = 0;   // The highest batch that this segment records as synced.
  uint64_t end_offset = 0;      // The end of the last complete batch.
  uint64_t trailing_bytes = 0;  // From there to the last byte that is not zero: a torn write.
  struct Damage {
    uint64_t offset = 0;
    std::string what;
  };
  std::vector<Damage> damage;  // Before the end.
  std::map<storage::PartitionId, PartitionRecords> partitions;
};

using OnRecord = std::function<void(uint64_t offset, const storage::WriteBatchHeader& batch,
                                    const storage::Record& record)>;

// `seed` is the segment's. Records that cannot be trusted are not shown to `on_record`, which may
// be null.
SegmentReport ScanSegment(const storage::File& file, uint64_t number, uint64_t seed,
                          const OnRecord& on_record);

}  // namespace inspector
