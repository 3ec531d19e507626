#include "storage/wal/shared_log_recovery.h"

#include <doctest/doctest.h>

#include "storage/wal/shared_log_segment.h"
#include "storage/wal/tail_mark.h"
#include "tests/simulation/simulated_disk.h"

using namespace storage;

namespace {

constexpr size_t kBegin = kSegmentHeaderBytes;
constexpr size_t kSegmentBytes = 8 << 10;

// Segment 2, up to where the header of its first batch is to be filled in.
std::string BeginSegment() {
  std::string bytes = EncodeSegmentHeader(
      {.number = 2, .bytes = kSegmentBytes, .cluster_id = {}, .node_id = "node"});
  bytes.resize(kBegin + kBatchHeaderBytes);
  return bytes;
}

// A log that has no other segment.
RecoveredLog Recover(const std::string& segment) {
  sim::SimulatedDisk disk;
  REQUIRE(disk.CreatePreallocated(SegmentPath("wal", 2), kSegmentBytes));
  REQUIRE((*TailMark::Open(disk, "wal", TailSeed("node", 0)))->Set(2));
  disk.SetBytes(SegmentPath("wal", 2), segment);
  return *RecoverSharedLog(disk, {.directory = "wal", .cluster_id = {}, .node_id = "node"}, {});
}

}  // namespace

TEST_CASE("shared log: damage to all that the oldest segment holds is no torn write") {
  const uint64_t seed = SegmentSeed("node", 0, 2);
  std::string bytes = BeginSegment();
  AppendRecord(bytes, seed, {.kind = RecordKind::kState, .partition = 1, .ordinal = 5},
               EncodePartitionState(
                   {.hard_state = {.term = 3, .voted_for = 2}, .last = {}, .released = {}}));
  EncodeBatchHeader(bytes.data() + kBegin, seed,
                    {.number = 9, .bytes = bytes.size() - kBegin, .offset = kBegin});
  bytes.resize(kSegmentBytes);
  CHECK(Recover(bytes).damage.empty());
  CHECK(Recover(bytes).partitions.at(1).hard_state.voted_for == 2);

  bytes[kBegin + kBatchHeaderBytes + kRecordHeaderBytes] ^= 1;
  const RecoveredLog damaged = Recover(bytes);
  CHECK(damaged.damage.size() == 1);
  CHECK(damaged.partitions.at(kWholeLog).corrupt);  // The vote of partition 1 is lost.
}

// One batch holds the states of all partitions, with that of kWholeLog last. It clears earlier
// damage only if none of these states is lost.
TEST_CASE("shared log: a lost state in a confirming batch may belong to any partition") {
  const uint64_t seed = SegmentSeed("node", 0, 2);
  std::string bytes = BeginSegment();
  for (const PartitionId partition : {PartitionId{0}, PartitionId{1}, kWholeLog}) {
    AppendRecord(bytes, seed, {.kind = RecordKind::kState, .partition = partition, .ordinal = 5},
                 EncodePartitionState({.hard_state = {.term = 3}, .last = {}, .released = {}}));
  }
  const size_t second = bytes.size();
  EncodeBatchHeader(bytes.data() + kBegin, seed,
                    {.number = 9, .bytes = second - kBegin, .offset = kBegin});
  bytes.resize(second + kBatchHeaderBytes);
  // As ForgetLost writes it, when all replicas had been accounted for.
  AppendRecord(bytes, seed, {.kind = RecordKind::kReset, .partition = kWholeLog, .ordinal = 6},
               EncodePartitionState({}));
  EncodeBatchHeader(bytes.data() + second, seed,
                    {.number = 10, .durable = 9, .bytes = bytes.size() - second, .offset = second});
  bytes.resize(kSegmentBytes);
  const RecoveredLog whole = Recover(bytes);
  CHECK(whole.damage.empty());
  CHECK_FALSE(whole.partitions.at(kWholeLog).corrupt);

  bytes[kBegin + kBatchHeaderBytes + kRecordHeaderBytes] ^= 1;
  const RecoveredLog damaged = Recover(bytes);
  CHECK(damaged.damage.size() == 1);
  CHECK_FALSE(damaged.partitions.contains(0));
  CHECK_FALSE(damaged.partitions.at(1).corrupt);
  CHECK(damaged.partitions.at(kWholeLog).corrupt);
}
