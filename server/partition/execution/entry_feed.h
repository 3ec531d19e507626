// Passes a partition's committed entries on, for the stream that Redis replicas read.
#pragma once

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "raft/core/log.h"

namespace server {

// Its functions run on the partition's thread.
class FeedSink {
 public:
  virtual ~FeedSink() = default;
  virtual void OnEntries(std::vector<raft::Entry> entries) = 0;  // In order, without gaps.
  virtual void OnGap() = 0;                                      // The feed has ended.
  // Counts the Redis replicas that have acknowledged the log up to `index`.
  virtual int64_t ReplicasWith(raft::Index index) = 0;
};

// It serves the stream of this node, and those of nodes that have no replica of the partition.
class EntryFeed {
 public:
  // The sink gets the entries above `index`. `reader` names it, and must not be in use.
  void Start(uint64_t reader, raft::Index index, std::shared_ptr<FeedSink> sink) {
    readers_.push_back({reader, index, std::move(sink)});
  }
  void Stop(uint64_t reader);
  bool Serves(uint64_t reader) const;
  bool active() const { return !readers_.empty(); }

  // Call it before the committed entries leave memory.
  void OnCommitted(const raft::Log& log, raft::Index commit);
  void OnGap();

  int64_t ReplicasWith(raft::Index index) const;

 private:
  struct Reader {
    uint64_t id;
    raft::Index fed;
    std::shared_ptr<FeedSink> sink;  // Calls use a copy, because the sink may stop the feed.
  };

  std::vector<Reader> readers_;
};

}  // namespace server
