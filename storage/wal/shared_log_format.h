// The bytes of a shared log: segment headers and records. Pure code, no I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/rope.h"
#include "raft/core/types.h"
#include "storage/result.h"

namespace storage {

using PartitionId = uint32_t;
// The pseudo-partition for the log itself. If it is `corrupt`, partitions without records may have
// lost all of them.
inline constexpr PartitionId kWholeLog = UINT32_MAX;

enum class RecordKind : uint8_t {
  kBatch = 1,      // Starts one write. An empty batch is a sync marker.
  kEntry = 2,      // One entry of one partition.
  kHardState = 3,  // Term and vote: `term`, `index` (the vote).
  kReset = 4,      // The partition's log is empty and continues after (`term`, `index`).
  kRelease = 5,    // Entries up to (`term`, `index`) are no longer needed.
  kState = 6,      // A partition's complete state, which makes older segments unnecessary.
};

struct RecordHeader {
  RecordKind kind = RecordKind::kEntry;
  raft::EntryKind entry_kind = raft::EntryKind::kNoop;
  PartitionId partition = 0;
  // Numbers the partition's records, so that the next record reveals a lost one of any kind.
  uint32_t ordinal = 0;
  uint64_t term = 0;
  uint64_t index = 0;
};

struct Record {
  RecordHeader header;
  std::string_view payload;
  size_t size = 0;  // On disk, padding included.
};

inline constexpr size_t kRecordHeaderBytes = 40;
inline constexpr size_t kRecordPayloadBytesMax = (size_t{1} << 32) - 64;

constexpr size_t RecordBytes(size_t payload_bytes) {
  return (kRecordHeaderBytes + payload_bytes + 7) & ~size_t{7};
}

void AppendRecord(std::string& out, uint64_t seed, const RecordHeader& header,
                  std::string_view payload);
void AppendRecord(base::Rope& out, uint64_t seed, const RecordHeader& header,
                  const raft::Payload& payload);
// Returns nullopt unless `bytes` begins with a complete, valid record. Zeros are never valid.
std::optional<Record> DecodeRecord(std::string_view bytes, uint64_t seed);
// Returns the unverified size in the record's header, or 0 if that size is impossible.
size_t ClaimedRecordBytes(std::string_view bytes);

// The first record of each write.
struct WriteBatchHeader {
  uint64_t number = 0;   // Rises by one from batch to batch, over all segments.
  uint64_t durable = 0;  // Batches up to this one were synced before this one was written.
  uint64_t bytes = 0;    // The batch's size, including this header.
  uint64_t offset = 0;   // The batch's offset in its segment.
};
inline constexpr size_t kBatchHeaderBytes = RecordBytes(16);
// Exceeds any disk, and keeps a claimed size from overflowing a segment offset.
inline constexpr uint64_t kBatchBytesMax = uint64_t{1} << 48;
void EncodeBatchHeader(char* at, uint64_t seed, const WriteBatchHeader& batch);
std::optional<WriteBatchHeader> DecodeBatchHeader(std::string_view bytes, uint64_t seed,
                                                  uint64_t offset);

// The payload of kState and kReset records.
struct PartitionState {
  raft::HardState hard_state;
  raft::Position last;
  raft::Position released;
  bool corrupt = false;
};
std::string EncodePartitionState(const PartitionState& state);
std::optional<PartitionState> DecodePartitionState(std::string_view payload);

struct SegmentHeader {
  uint64_t number = 0;
  uint32_t shard = 0;
  uint64_t epoch = 0;  // The process start that created the segment; for diagnostics.
  uint64_t bytes = 0;  // The file's original size. A shorter file was truncated.
  std::string cluster_id;
  std::string node_id;
};
inline constexpr size_t kSegmentHeaderBytes = 4096;  // No record shares a page with the header.
inline constexpr uint32_t kSegmentVersion = 1;
std::string EncodeSegmentHeader(const SegmentHeader& header);
// kCorrupt when damaged, kInvalid when written by a newer version. `what` lacks the path.
Result<SegmentHeader> DecodeSegmentHeader(std::string_view bytes);

// The seed of a segment's checksums: a record of another segment, shard or node does not validate.
uint64_t SegmentSeed(std::string_view node_id, uint32_t shard, uint64_t number);

}  // namespace storage
