// Starts this replica's DigestTask when it writes or applies a marker. See digest_task.h.
#pragma once

#include <memory>
#include <optional>

#include "server/partition/digest_task.h"
#include "server/partition/open_entry.h"
#include "server/partition/partition_state.h"

namespace server {

class Digests {
 public:
  Digests(const PartitionState& state, OpenEntry& entry) : state_(state), entry_(entry) {}

  // Adds a marker to the open entry and starts the task. Returns the entry's log position, or
  // nullopt if this replica cannot propose.
  std::optional<raft::Position> Mark(const DigestMarker& marker);
  void Start(const DigestMarker& marker, const raft::Position& at);
  // Returns the running task, which belongs to the newest marker, or null.
  DigestTask* task() { return task_.get(); }
  // Must be called before the keyspace is replaced.
  void DropTask() { task_.reset(); }

 private:
  const PartitionState& state_;
  OpenEntry& entry_;
  std::unique_ptr<DigestTask> task_;
};

}  // namespace server
