// libFuzzer target: whatever stands in a shard's log, it opens or is refused, the entries of each
// sound partition can be read, and the next start finds the same. tests/run fuzz builds and
// runs it.
#include <xxhash.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "server/partition/execution/effect_batch.h"
#include "storage/wal/shared_log.h"
#include "storage/wal/shared_log_segment.h"
#include "storage/wal/tail_mark.h"
#include "tests/fuzz/require.h"
#include "tests/simulation/simulated_disk.h"

namespace {

using storage::SharedLog;

const SharedLog::Options kOptions = {
    .directory = "wal", .segment_bytes = 16 << 10, .cluster_id = "cluster", .node_id = "node"};

// Puts in what no fuzzer would ever find: checksums, and where each batch begins. A record stays
// damaged if the lowest byte of its checksum is 0. The format is drawn in shared_log_format.cc.
void Mend(std::string& segment, uint64_t seed) {
  size_t at = storage::kSegmentHeaderBytes;
  while (true) {
    const size_t size = storage::ClaimedRecordBytes(std::string_view(segment).substr(at));
    if (size == 0 || size > segment.size() - at) return;
    char* record = segment.data() + at;
    const bool is_batch = record[12] == static_cast<char>(storage::RecordKind::kBatch);
    const uint64_t offset = at;
    if (is_batch && size == storage::kBatchHeaderBytes) std::memcpy(record + 48, &offset, 8);
    uint32_t length = 0;
    std::memcpy(&length, record, sizeof length);
    const uint64_t checksum = XXH3_64bits_withSeed(record + 12, length, seed);
    if (record[4] != 0) std::memcpy(record + 4, &checksum, sizeof checksum);
    at += size;
  }
}

void AddSegment(sim::SimulatedDisk& disk, uint64_t number, std::string_view records) {
  std::string bytes = storage::EncodeSegmentHeader({.number = number,
                                                    .bytes = kOptions.segment_bytes,
                                                    .cluster_id = kOptions.cluster_id,
                                                    .node_id = kOptions.node_id});
  bytes.append(records).resize(kOptions.segment_bytes);
  Mend(bytes, storage::SegmentSeed(kOptions.node_id, kOptions.shard, number));
  const std::string path = storage::SegmentPath(kOptions.directory, number);
  Require(disk.CreatePreallocated(path, bytes.size()).has_value());
  disk.SetBytes(path, bytes);
}

void SetTail(sim::SimulatedDisk& disk, uint64_t segment) {
  const uint64_t seed = storage::TailSeed(kOptions.node_id, kOptions.shard);
  const auto tail = storage::TailMark::Open(disk, kOptions.directory, seed);
  Require(tail && (*tail)->Set(segment));
}

using Effects = std::vector<std::pair<int, std::vector<std::string>>>;

Effects EffectsOf(std::string_view payload, server::EffectBatch& again) {
  Effects effects;
  server::EffectBatchReader reader(payload);
  int database = 0;
  resp::Parser::Command command;
  while (reader.Next(database, command)) {
    effects.emplace_back(database,
                         std::vector<std::string>(command.args.begin(), command.args.end()));
    again.AddCommand(database, command.args, reader.now_ms());
  }
  return effects;
}

void CheckEffects(std::string_view payload) {
  server::EffectBatch batch;
  server::EffectBatch unused;
  const Effects effects = EffectsOf(payload, batch);
  Require(EffectsOf(batch.Take(), unused) == effects);
}

void CheckEntries(const SharedLog& log, storage::PartitionId partition,
                  const SharedLog::Recovered& recovered) {
  if (recovered.first == 0) return;
  raft::Index next = recovered.first;
  for (const raft::Entry& entry : log.Read(partition, recovered.first, SIZE_MAX)) {
    Require(entry.index == next++);
    if (entry.payload) CheckEffects(*entry.payload);
  }
  Require(next == recovered.last.index + 1);
  Require(log.TermAt(partition, recovered.last.index) == recovered.last.term);
}

// What a start promises to the next one. Of a corrupt partition only that it is.
using Found = std::map<storage::PartitionId,
                       std::tuple<bool, raft::HardState, raft::Position, raft::Position>>;

bool Open(sim::SimulatedDisk& disk, Found& found) {
  const auto log = SharedLog::Open(disk, kOptions, nullptr);
  if (!log) return false;
  for (const auto& [partition, recovered] : (*log)->TakeRecovered()) {
    if (recovered.corrupt) {
      found[partition] = {true, {}, {}, {}};
      continue;
    }
    found[partition] = {false, recovered.hard_state, recovered.start, recovered.last};
    CheckEntries(**log, partition, recovered);
  }
  if ((*log)->lost_partitions()) found[storage::kWholeLog] = {true, {}, {}, {}};
  return true;
}

}  // namespace

// Input: first segment u8 | marked as the newest u8 | length u16 of the records of the first one |
// records of two segments.
extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  constexpr size_t kHeadBytes = 4;
  if (size < kHeadBytes) return 0;
  const std::string_view records(reinterpret_cast<const char*>(data) + kHeadBytes,
                                 size - kHeadBytes);
  if (records.size() > kOptions.segment_bytes - storage::kSegmentHeaderBytes) return 0;
  const uint64_t first = 1 + data[0] % 2;
  const size_t length = std::min<size_t>(data[2] | data[3] << 8, records.size());

  sim::SimulatedDisk disk;
  AddSegment(disk, first, records.substr(0, length));
  if (length < records.size()) AddSegment(disk, first + 1, records.substr(length));
  if (data[1] % 4 != 0) SetTail(disk, data[1] % 4);

  Found found;
  if (!Open(disk, found)) return 0;
  Found again;
  Require(Open(disk, again));
  Require(again == found);
  return 0;
}
