// Finds the heavy slots of the partitions that a shard leads, so that the controller plans no move
// for which a node lacks the memory. Counting bytes by slot would slow every write, so the census
// walks the keys instead: in slices, and only while slots are to move and some node has a budget.
// The same walk weighs the patterns of keys that are kept together, or may be.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "server/cluster/placement/measures.h"
#include "server/partition/host/host_table.h"
#include "server/partition/host/slot_moves/key_walk.h"
#include "server/shard/shard_loop.h"

namespace server {

class SlotCensus {
 public:
  SlotCensus(ShardLoop& loop, HostTable& hosts);

  // Adds what it knows to the measures, and starts to find out the rest.
  void Complete(std::vector<PartitionMeasure>& measures);

 private:
  struct Result {
    discovery::SlotSet slots;  // Those that the partition had when the walk began.
    uint64_t repeat_ms = 0;    // When the next walk is due.
    std::vector<HeavySlot> heavy = {};
    discovery::SlotEpoch epoch = 0;  // When the walk began.
    std::vector<PatternBytes> patterns = {};
  };
  struct Walk {
    uint32_t partition;
    discovery::SlotSet slots;
    uint64_t began_ms;
    KeyWalk keys;
    std::vector<uint64_t> bytes;  // By slot.
    discovery::SlotEpoch epoch;
    std::vector<PatternBytes> patterns = {};

    void Add(const discovery::PartitionMap& map, const storage::ItemHead& item);
  };

  void Advance();

  ShardLoop& loop_;
  HostTable& hosts_;
  std::map<uint32_t, Result> results_;  // By partition.
  std::vector<uint32_t> due_;           // The partitions to walk, the most urgent last.
  std::optional<Walk> walk_;
};

}  // namespace server
