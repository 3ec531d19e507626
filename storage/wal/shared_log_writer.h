// The write path of a shared log: pending batches and their writer. A job shares only immutable
// data with the shard's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/rope.h"
#include "storage/disk/file.h"
#include "storage/wal/shared_log_format.h"
#include "storage/wal/tail_mark.h"

namespace storage {

// One batch: consecutive bytes for one segment.
struct LogPart {
  uint64_t segment = 0;
  uint64_t offset = 0;
  uint64_t seed = 0;
  bool begins_segment = false;  // Earlier segments must be synced before it is written.
  bool must_sync = false;
  uint64_t sequence = 0;  // The last sequence that this part completes.
  base::Rope bytes;

  uint64_t end() const { return offset + bytes.size(); }
};

// The destination of writes. Jobs read it on other threads, so it must not change once they share
// it.
struct LogTarget {
  Disk* disk = nullptr;
  std::string directory;
  uint64_t segment_bytes = 0;
  SegmentHeader header;  // The template for new segments, without their number.
  std::shared_ptr<TailMark> tail;
  bool syncs_each_write = true;  // Only then does it pay to write zeros to a new segment.

  Result<std::unique_ptr<File>> NewSegment(uint64_t number) const;
};

// Writes parts in order, each with one write. A complete segment is synced before the next one is
// touched, so any record in a segment proves that all earlier segments are durable.
//
// After kNoSpace the same parts may be written again. After any other error the contents on disk
// are unknown. A sync that runs out of space is such an error.
class PartWriter {
 public:
  PartWriter(std::shared_ptr<const LogTarget> target, std::shared_ptr<File> file,
             std::shared_ptr<File> prepared)
      : target_(std::move(target)), file_(std::move(file)), prepared_(std::move(prepared)) {}

  Status Run(const std::vector<LogPart>& parts, bool sync);

  std::shared_ptr<File> file() const { return file_; }  // The last part's file.

 private:
  Status WritePart(const LogPart& part);
  Status Sync();
  Status MoveTo(uint64_t segment);
  Status OpenSegment(uint64_t segment);

  std::shared_ptr<const LogTarget> target_;
  std::shared_ptr<File> file_;
  std::shared_ptr<File> prepared_;  // The next segment, or null.
};

}  // namespace storage
