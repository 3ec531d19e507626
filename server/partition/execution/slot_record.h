// What a partition's log says about its slots (docs/internals/slots.md). `Fields` defines the
// formats; see base/field_codec.h.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "discovery/partition_map.h"
#include "storage/keyspace/keyspace.h"

namespace server {

// The marker `slots | SlotEdit`.
inline constexpr std::string_view kSlotsMarker = "slots";
// Keys in the ledger's database: the SlotRecord, and the beginning of a value that is arriving.
inline constexpr std::string_view kSlotRecordKey = "slots";
inline constexpr std::string_view kSlotPiecesKey = "slots.pieces";
// A large value arrives in the StagedValue of this name instead.
inline constexpr std::string_view kSlotStagedName = "slots";

// The foreign keys of one database.
struct ForeignTally {
  int database = 0;
  uint64_t keys = 0;
  uint64_t expiring = 0;
  bool operator==(const ForeignTally&) const = default;
  static auto Fields(auto& self) { return std::tie(self.database, self.keys, self.expiring); }
};
std::vector<ForeignTally> ForeignTalliesOf(const storage::Keyspace& keyspace);

// A partition without a record has these defaults.
struct SlotRecord {
  discovery::SlotEpoch epoch = 0;
  // The partition has missed changes of its slots, and serves nothing until it has no foreign keys.
  bool adopting = false;
  // The KeySet, as text, that it may hold but does not own. Unless the keys are arriving, they are
  // being deleted.
  std::string foreign = {};
  discovery::SlotEpoch arriving = 0;       // The move that they belong to, or 0.
  uint64_t attempt = 0;                    // The last one that a source has begun here.
  uint64_t chunks = 0;                     // Of that attempt.
  bool complete = false;                   // The last chunk has left no change behind.
  std::vector<ForeignTally> tallies = {};  // After that chunk. A difference reveals a FLUSHDB.

  discovery::KeySet foreign_keys() const;
  static SlotRecord Of(const storage::Keyspace& keyspace);
  static auto Fields(auto& self) {
    return std::tie(self.epoch, self.adopting, self.foreign, self.arriving, self.attempt,
                    self.chunks, self.complete, self.tallies);
  }
};

// A change to a foreign key.
struct KeyChange {
  enum class Kind : uint8_t {
    kDelete,
    kPiece,   // `data` is the next piece of a large value.
    kPut,     // `data` is the value, or its last piece. See storage::DecodeRow.
    kEffect,  // `data` is a command on this key alone, which the source has logged at `now_ms`.
    // The next three carry a frozen value. Changes to other keys may come in between.
    kBegin,    // Deletes the key, and begins the staged value. `data` is its `size` in decimal.
    kAdd,      // `data` is its next piece.
    kPublish,  // `data` is its last piece.
    // Only in a chunk: the source has flushed the database.
    kFlushed,
  };
  Kind kind = Kind::kDelete;
  int database = 0;
  std::string key = {};
  std::vector<std::string> data = {};
  uint32_t access = 0;
  int64_t now_ms = 0;

  size_t bytes() const;          // An estimate.
  uint64_t staged_size() const;  // 0 unless it is kBegin.
  static auto Fields(auto& self) {
    return std::tie(self.kind, self.database, self.key, self.data, self.access, self.now_ms);
  }
};

struct SlotEdit {
  enum class Kind : uint8_t {
    kKeys,     // Only `changes` counts.
    kRecord,   // The record changes, and the foreign keys stay the same or are no longer foreign.
    kLeave,    // Slots leave. The record's tallies count their keys.
    kRecount,  // Keys become foreign, and must be counted.
  };
  Kind kind = Kind::kKeys;
  SlotRecord record = {};
  std::vector<KeyChange> changes = {};
  static auto Fields(auto& self) { return std::tie(self.kind, self.record, self.changes); }
};

}  // namespace server
