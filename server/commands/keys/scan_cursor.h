// The cursors of SCAN, which outlast failovers and moves of slots (docs/internals/one-redis.md).
//
// A position is a hash, and each replica has its own hash seed. A cursor therefore carries a check
// of the seed, and a replica with another seed starts again. A cluster is scanned one range of
// slots after another, so only the present range starts again.
//
//   position 20 bits | check 17 | is checked 1 | has a slot 1 | first slot of the range 14
//
// That is below 2^53, because clients keep it in a double.
//
// A regrouping may move keys into slots that a scan has passed. While any keys are kept together, a
// cursor therefore has only the flag "is checked", and its slot is shifted by an amount that
// changes with each regrouping. The whole scan starts again unless the slot then begins a range.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "discovery/partition_map.h"
#include "server/commands/scan_options.h"
#include "storage/keyspace/keyspace.h"

namespace server::commands {

// Like Database::Scan, with a partition's own cursors, which have no slot.
uint64_t ScanChecked(const storage::Database& database, uint64_t hash_seed, uint64_t cursor,
                     size_t count, storage::Database::Visitor visit);

// One step of the scan of some contiguous slots, all of one partition.
class RangeScan {
 public:
  // `position` is 0 or a result of Accept, also for another last slot.
  RangeScan(discovery::PartitionMap map, discovery::SlotSet::Range slots, uint64_t position);
  // From `slot` to the end of its owner's range.
  static RangeScan From(const discovery::PartitionMap& map, uint16_t slot, uint64_t position);
  // Reads a cluster's cursor. Returns the start if the cursor has no meaning any more.
  static RangeScan At(const discovery::PartitionMap& map, uint64_t cursor);
  uint64_t CursorOf(uint16_t first_slot, uint64_t position) const;
  // False for the cursors of ScanChecked.
  static bool NamesSlot(uint64_t cursor);

  const discovery::SlotSet::Range& slots() const { return slots_; }
  uint64_t partitions_cursor() const { return cursor_; }

  // Takes the partition's reply to SCAN, and adds the keys of these slots to `keys`. Returns the
  // next position, 0 at the end, or nullopt if the reply is an error.
  std::optional<uint64_t> Accept(std::string_view reply, CountedBulks& keys) const {
    return Accept(reply, [&keys](std::string_view key) { keys.Add(key); });
  }
  std::optional<uint64_t> Accept(std::string_view reply,
                                 base::FunctionRef<void(std::string_view key)> take) const;
  // The share of all slots, and so of the keys, that a scan has passed at this position.
  double ShareBefore(uint64_t position) const;

 private:
  uint64_t Salted(uint64_t cursor) const;

  discovery::PartitionMap map_;
  discovery::SlotSet::Range slots_;
  uint64_t cursor_;
};

std::string ScanReply(std::string_view cursor, const CountedBulks& keys);

}  // namespace server::commands
