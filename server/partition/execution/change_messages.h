// What a reader of the logs sends with CHANGES, and what it gets (docs/internals/changes.md).
// `Fields` defines the formats; see base/field_codec.h.
#pragma once

#include <cstdint>
#include <string>
#include <tuple>
#include <vector>

#include "base/hybrid_clock.h"
#include "discovery/partition_map.h"
#include "raft/core/types.h"

namespace server {

inline constexpr size_t kReadersMax = 8;
inline constexpr size_t kReaderNameBytesMax = 128;
inline constexpr uint64_t kChangesBytesMax = 4 << 20;  // That one request may ask for.

// The last entry that a reader has of a partition. No other history has that stamp at that index.
struct ReadPosition {
  uint32_t partition = 0;
  discovery::SlotEpoch epoch = 0;  // The partition has existed in it.
  raft::Index index = 0;           // 0: the reader begins where the partition has adopted it.
  base::Stamp stamp = 0;

  static auto Fields(auto& self) {
    return std::tie(self.partition, self.epoch, self.index, self.stamp);
  }
};

// The reply to CHANGES ATTACH.
struct Attachment {
  uint64_t history = 0;
  std::vector<ReadPosition> positions = {};

  static auto Fields(auto& self) { return std::tie(self.history, self.positions); }
};

struct WantedEntries {
  ReadPosition after = {};
  raft::Index stored = 0;  // The reader will not ask for earlier entries again.
  uint64_t bytes = 0;      // Unless it is 0, one entry of any size may come.

  static auto Fields(auto& self) { return std::tie(self.after, self.stored, self.bytes); }
};

// The argument of CHANGES READ.
struct ChangesRequest {
  std::string name;
  uint64_t history = 0;
  base::Stamp awaited = 0;  // An idle partition whose last stamp is lower logs an empty entry.
  std::vector<WantedEntries> partitions = {};

  static auto Fields(auto& self) {
    return std::tie(self.name, self.history, self.awaited, self.partitions);
  }
};

// One partition's part of a command.
struct ChangesStep {
  enum class Kind : uint8_t { kRead, kAttach, kForget };

  Kind kind = Kind::kRead;
  std::string name;
  uint64_t history = 0;
  base::Stamp awaited = 0;
  WantedEntries wanted = {};

  static auto Fields(auto& self) {
    return std::tie(self.kind, self.name, self.history, self.awaited, self.wanted);
  }
};

struct LoggedEntry {
  raft::Index index = 0;
  std::string payload;  // See effect_batch.h.

  static auto Fields(auto& self) { return std::tie(self.index, self.payload); }
};

// The reply to a step. CHANGES READ replies with the node's clock, and then one for each partition.
struct PartitionChanges {
  enum class Status : uint8_t {
    kOk,
    kUnknownReader,
    kOtherReader,   // Another history has the name, and is being read.
    kReleased,      // The log no longer reaches back to the position.
    kOtherHistory,  // The log has another entry at the position.
    kTooLarge,      // The next entry will never fit into the leader's memory.
    kRetired,
  };

  Status status = Status::kOk;
  std::vector<LoggedEntry> entries = {};  // All committed. Those without effects are left out.
  bool has_more = false;
  ReadPosition attached = {};  // For kAttach.

  static auto Fields(auto& self) {
    return std::tie(self.status, self.entries, self.has_more, self.attached);
  }
};

}  // namespace server
