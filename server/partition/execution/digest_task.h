// Every replica computes a digest of its partition at the same log index, so that the leader can
// compare them (CLUSTER VERIFY; see verifier.h).
//
// The leader logs a marker. Each replica has executed the same entries when it writes or applies
// the marker. It then scans its keys in slices while commands continue.
//
// A marker is an effect in a reserved database, so no client can send one.
//
// Each replica has its own hash seed, and thus its own order of keys. Replicas therefore compare
// ranges of slots, and not ranges of buckets.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "raft/core/types.h"
#include "server/partition/execution/memory/memory_wait.h"
#include "server/partition/execution/open_entry.h"
#include "server/partition/execution/partition_state.h"
#include "storage/keyspace/digest_walk.h"

namespace server {

inline constexpr uint32_t kDigestRangesMax = 256;

struct DigestMarker {
  uint64_t id = 0;                     // Identifies the pass. It is random.
  raft::NodeId asker = raft::kNobody;  // The leader, which receives the reports.
  // The partition's slots are split into `ranges` ranges of nearly equal size. A key outside these
  // slots counts towards the nearest range.
  uint16_t first_slot = 0;
  uint16_t last_slot = 0;
  uint32_t ranges = 1;

  bool operator==(const DigestMarker&) const = default;
  size_t RangeOf(std::string_view key) const;
  uint16_t FirstSlotOf(size_t range) const;
  std::string SlotsText(size_t range) const;  // "12-15", or "12" for a single slot.

  // Converts to and from an effect's arguments. Decode returns nullopt for malformed input.
  std::vector<std::string> Encode() const;
  static std::optional<DigestMarker> Decode(std::span<const std::string_view> args);
};

// One replica's result.
struct DigestReport {
  uint64_t id = 0;
  raft::Position at;                            // The marker's log position.
  bool lost = false;                            // See DigestWalk::lost.
  std::vector<storage::KeyspaceDigest> ranges;  // Empty if lost.

  bool operator==(const DigestReport&) const = default;
  static auto Fields(auto& self) {
    return std::tie(self.lost, self.id, self.at.term, self.at.index, self.ranges);
  }
  // digest_task.cc describes the wire format.
  std::string Encode() const;
  static std::optional<DigestReport> Decode(std::string_view bytes);
};

// One replica's share of a pass. Runs on the partition's thread.
class DigestTask {
 public:
  DigestTask(const storage::Keyspace& keyspace, const DigestMarker& marker,
             const raft::Position& at, base::BudgetRef memory);

  void Step(size_t cost_max, uint64_t now_ms);
  const DigestMarker& marker() const { return marker_; }
  storage::DigestWalk& walk() { return walk_; }
  bool ended() const { return walk_.done() || walk_.lost(); }
  DigestReport Report() const;  // Requires ended().

 private:
  const DigestMarker marker_;
  const raft::Position at_;
  storage::DigestWalk walk_;
  MemoryWait memory_wait_;
};

// Starts this replica's DigestTask when it writes or applies a marker.
class Digests {
 public:
  Digests(const PartitionState& state, OpenEntry& entry) : state_(state), entry_(entry) {}

  // Adds a marker to the open entry and starts the task. Returns the entry's log position, or
  // nullopt if this replica cannot propose.
  std::optional<raft::Position> Mark(const DigestMarker& marker);
  void Start(const DigestMarker& marker, const raft::Position& at);
  // Returns the running task, which belongs to the newest marker, or null.
  DigestTask* task() { return task_.get(); }
  // Must be called before the keyspace is replaced.
  void DropTask() { task_.reset(); }

 private:
  const PartitionState& state_;
  OpenEntry& entry_;
  std::unique_ptr<DigestTask> task_;
};

}  // namespace server
