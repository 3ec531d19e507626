// What a node reports about its partitions, so that the controller can split, merge and place them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "discovery/partition_map.h"

namespace server {

// A slot with a large part of its partition's bytes, because of a hash tag or a large value.
struct HeavySlot {
  uint16_t slot = 0;
  uint64_t bytes = 0;
  bool operator==(const HeavySlot&) const = default;
};
inline constexpr size_t kHeavySlotsMax = 32;  // Of one partition.

// The keys of a partition that match a pattern of discovery::HomeKeys.
struct PatternBytes {
  std::string pattern;
  uint64_t bytes = 0;
  uint64_t largest = 0;  // The bytes of the largest key.
  bool operator==(const PatternBytes&) const = default;
};
inline constexpr size_t kJoinedPatternsMax = 64;
inline constexpr size_t kWeighedPatternsMax = 256;

// A leader's report.
struct PartitionMeasure {
  uint32_t partition = 0;
  discovery::SlotEpoch epoch = 0;  // The partition's epoch in the leader's map.
  bool idle = false;               // SlotKeeper::idle
  bool vacant = false;             // SlotKeeper::vacant
  // Without staged values. A split would discard them, and staging again would cause another.
  uint64_t bytes = 0;
  uint64_t load = 0;          // Keys read or changed per second.
  bool lacks_census = false;  // `heavy` is not known yet.
  std::vector<HeavySlot> heavy = {};
  bool overloaded = false;                  // See OverloadWatch.
  uint64_t full_bytes = 0;                  // With tiering: the size with the values on disk.
  bool underused = false;                   // See OverloadWatch.
  std::vector<PatternBytes> patterns = {};  // Those that a census has weighed in this epoch.

  uint64_t data_bytes() const { return full_bytes != 0 ? full_bytes : bytes; }
  bool operator==(const PartitionMeasure&) const = default;
};

inline constexpr uint64_t kUnlimitedRoom = UINT64_MAX;

struct NodeMeasures {
  uint32_t threads = 0;                           // 0: the node reports nothing.
  uint64_t room = kUnlimitedRoom;                 // The bytes by which its keys may still grow.
  std::vector<PartitionMeasure> partitions = {};  // Those that it leads, in ascending order.
  // Commands a second: all on the master of one Redis, and elsewhere those sent to the master.
  uint64_t client_rate = 0;
  std::vector<std::string> joined = {};  // See JoinedKeys.
  bool operator==(const NodeMeasures&) const = default;
};

// Returns `fresh`, but with each figure of `announced` that is still close. A node under steady
// load thus repeats its announcement, which costs its peers almost nothing.
NodeMeasures Steadied(const NodeMeasures& announced, NodeMeasures fresh);

}  // namespace server
