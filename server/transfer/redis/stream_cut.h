// Finds the point at which a new replica joins the stream, after it has loaded some checkpoints.
//
// Partitions take their checkpoints at different times, so a part of the stream may mix entries
// that the checkpoints contain (capitals) with newer ones:
//
//   A1 B1 a2 B2 a3 B3 | b4 a4
//
// The replica then gets a prefix of its own (a2 a3), and the common stream from the bar on.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "discovery/partition_map.h"
#include "server/transfer/redis/backlog.h"

namespace server {

using PartitionIndexes = std::map<uint32_t, raft::Index>;

struct StreamCut {
  std::string prefix;
  int64_t offset = 0;

  // The offset that the replica is told, so that its count is right after the prefix.
  int64_t announced_offset() const { return offset - static_cast<int64_t>(prefix.size()); }
};

class CutFinder {
 public:
  // The stream ends at `offset`, and no checkpoint has begun yet.
  explicit CutFinder(int64_t offset) : begin_(offset) {}

  struct EntrySpan {
    uint32_t partition;
    raft::Index index;
    int64_t begin;
    int64_t end;
    discovery::SlotEpoch epoch = 0;  // The partition's, after the entry.
  };
  // Call it for every later entry, even an empty one.
  void Add(const EntrySpan& span) { spans_.push_back(span); }

  // `streamed` has the last entry of each partition in the stream. Returns nullopt if a checkpoint
  // is older than this object, or newer than the stream. The checkpoints have the epochs of `map`,
  // and only partitions without slots may lack one.
  std::optional<StreamCut> Find(const PartitionIndexes& checkpoints, PartitionIndexes streamed,
                                Backlog& backlog, const discovery::PartitionMap& map) const;

 private:
  const int64_t begin_;
  std::deque<EntrySpan> spans_;
};

}  // namespace server
