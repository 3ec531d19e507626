// Merges the logs of partitions whose slots move, so that the writes of each key keep their order.
//
// A node may get the entry in which slots arrive before the one in which they leave. The target's
// entries then wait. The entries of a partition without slots have no writes of clients.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "discovery/partition_map.h"
#include "raft/core/types.h"

namespace server {

class EntryMerger {
 public:
  struct Merged {
    uint32_t partition = 0;
    raft::Entry entry;
    discovery::SlotEpoch epoch = 0;  // The partition's, after the entry.
    bool counts = false;             // False if the partition has had no slots during it.
    bool has_all_slots = false;
  };

  // The logs begin in the epochs of `map`. `served` consists of whole partitions.
  EntryMerger(const discovery::PartitionMap& map, discovery::SlotSet served);

  void Add(uint32_t partition, raft::Entry entry);  // In the order of its log.
  std::optional<Merged> Next();

  discovery::SlotEpoch EpochOf(uint32_t partition) const;
  // If not, its log may end, and begin again anywhere before its next slots arrive.
  bool Needs(uint32_t partition) const;
  // A partition has changed its slots in another way than by a move among these.
  bool failed() const { return failed_; }
  // The oldest move of which only one half has come, or 0.
  discovery::SlotEpoch awaited() const;
  size_t waiting_bytes() const { return waiting_bytes_; }

 private:
  struct Log {
    discovery::SlotEpoch epoch = 0;
    discovery::SlotSet slots;
    discovery::SlotEpoch awaits = 0;  // The move that its first entry completes.
  };

  // Returns false if the entry must wait.
  bool FollowMarkers(const raft::Entry& entry, Log& log);

  const discovery::SlotSet served_;
  std::map<uint32_t, Log> logs_;
  std::map<uint32_t, std::deque<raft::Entry>> waiting_;  // No queue is empty.
  std::map<discovery::SlotEpoch, discovery::SlotSet> in_transit_;
  size_t waiting_bytes_ = 0;
  bool failed_ = false;
};

}  // namespace server
