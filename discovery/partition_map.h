// Which partition owns each slot, and which slots are about to change their owner
// (docs/internals/slots.md).
#pragma once

#include <cassert>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "discovery/home_keys.h"
#include "discovery/slot_set.h"
#include "discovery/slots.h"

namespace discovery {

// Numbers the changes of a map. A partition's epoch is that of the last move that has changed its
// slots, or 0. So two maps that agree on a partition's epoch agree on its keys.
using SlotEpoch = uint32_t;

struct SlotMove {
  SlotEpoch epoch = 0;
  uint32_t from = 0;
  uint32_t to = 0;
  SlotSet slots = {};
  // A regrouping moves no slots. It replaces the map's HomeKeys with these, which changes the owner
  // of keys only from `from` to `to`.
  std::optional<HomeKeys> home = {};
  bool operator==(const SlotMove&) const = default;
};

// A value that is cheap to copy. Partition ids have no gaps: a new partition takes the next id, and
// only the last one is retired. References that it returns are valid until it changes.
class PartitionMap {
 public:
  struct Share {
    SlotEpoch epoch = 0;
    SlotSet slots = {};
    bool operator==(const Share&) const = default;
  };
  // Everything that a map consists of.
  struct Contents {
    std::vector<Share> shares = {};  // By id. Retired partitions keep theirs, without slots.
    uint32_t groups = 0;
    SlotEpoch last_epoch = 0;
    std::vector<SlotMove> moves = {};
    HomeKeys home = {};
    SlotEpoch home_epoch = 0;  // That of the last regrouping; 0 while `home` is empty.
    bool operator==(const Contents&) const = default;
  };

  PartitionMap() : PartitionMap(1) {}
  // The map of a new cluster: contiguous ranges whose sizes differ by one slot at most.
  // `partitions` is between 1 and kSlots.
  explicit PartitionMap(uint32_t partitions);
  // Returns nullopt unless each slot has one owner and the moves are possible.
  static std::optional<PartitionMap> From(Contents contents);
  const Contents& contents() const { return table_->contents; }
  bool operator==(const PartitionMap& other) const {
    return table_ == other.table_ || contents() == other.contents();
  }

  uint32_t PartitionOf(uint16_t slot) const {
    assert(slot < kSlots);
    return owners_[slot];
  }
  const HomeKeys& home() const { return contents().home; }
  // A key's slot is valid only for this version of the map.
  uint16_t SlotOf(std::string_view key) const { return home().SlotOf(key); }
  uint32_t OwnerOf(std::string_view key) const { return PartitionOf(SlotOf(key)); }
  KeySet KeysOf(SlotSet slots) const;
  // Tell the keys of a planned move from the others of its source, and of its target.
  KeySet LeavingKeys(const SlotMove& move) const;
  KeySet ArrivingKeys(const SlotMove& move) const;

  // The partitions from this id on own no slots.
  uint32_t partitions() const { return partitions_; }
  // Also counts those that wait for their first slots, or for their retirement.
  uint32_t groups() const { return contents().groups; }
  bool IsRetired(uint32_t partition) const {
    return partition >= groups() && partition < contents().shares.size();
  }

  // These three accept any id.
  const SlotSet& SlotsOf(uint32_t partition) const { return ShareOf(partition).slots; }
  SlotEpoch EpochOf(uint32_t partition) const { return ShareOf(partition).epoch; }
  uint16_t FirstSlot(uint32_t partition) const;  // 0 if it has none.

  // Rises whenever a slot changes its owner.
  uint64_t version() const { return version_; }
  // Rises with each planned move and each new group. 0: the map is that of a new cluster.
  SlotEpoch last_epoch() const { return contents().last_epoch; }
  // The planned moves that are not complete. A partition takes part in one at most.
  const std::vector<SlotMove>& moves() const { return contents().moves; }
  const SlotMove* MoveOf(uint32_t partition) const;

  uint32_t AddGroup();     // Returns its id.
  void RetireLastGroup();  // It must have neither slots nor a move.
  // `from` must own the slots, and both partitions must be free of moves. A regrouping must be
  // the only move.
  SlotEpoch Plan(uint32_t from, uint32_t to, SlotSet slots, std::optional<HomeKeys> home = {});
  void ClearHome();                // There must be one partition, and no move.
  bool Complete(SlotEpoch epoch);  // Returns false if no such move is planned.
  // Leaves `count` epochs unused, because a map that was lost may have used them.
  void SkipEpochs(SlotEpoch count);

 private:
  struct Table {
    Contents contents;
    std::vector<uint16_t> owners;
    Share nothing = {};
  };

  const Share& ShareOf(uint32_t partition) const {
    const std::vector<Share>& shares = contents().shares;
    return partition < shares.size() ? shares[partition] : table_->nothing;
  }
  void Set(Contents contents);

  std::shared_ptr<const Table> table_;
  const uint16_t* owners_ = nullptr;  // These follow from table_, and each command reads them.
  uint32_t partitions_ = 0;
  uint64_t version_ = 0;
};

}  // namespace discovery
