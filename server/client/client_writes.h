// The log index of a client's last write in each partition, for WAIT.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "discovery/partition_map.h"
#include "raft/core/types.h"

namespace server {

class ClientWrites {
 public:
  struct Write {
    uint32_t partition;
    raft::Index index;  // 0 if it ran on another thread or node.
  };

  explicit ClientWrites(const discovery::PartitionMap& map) : settled_(SettledEpochOf(map)) {}

  void Note(uint32_t partition, raft::Index index) {
    if (last_ == writes_.size() || writes_[last_].partition != partition) Find(partition);
    writes_[last_].index = index;
  }
  const std::vector<Write>& all() const { return writes_; }

  // If the written keys may have moved, the writes become the last ones of all partitions whose
  // slots have changed. Returns whether that has happened.
  bool FollowMoves(const discovery::PartitionMap& map);

 private:
  static discovery::SlotEpoch SettledEpochOf(const discovery::PartitionMap& map);

  void Find(uint32_t partition) {
    const auto found = std::ranges::lower_bound(writes_, partition, {}, &Write::partition);
    last_ = static_cast<size_t>(found - writes_.begin());
    if (found == writes_.end() || found->partition != partition) {
      writes_.insert(found, Write{partition, 0});
    }
  }

  std::vector<Write> writes_;     // By partition.
  size_t last_ = 0;               // Most clients write to one partition for a while.
  discovery::SlotEpoch settled_;  // The writes reflect all moves up to this one.
  uint64_t version_ = 0;          // Of the map that they last followed.
};

}  // namespace server
