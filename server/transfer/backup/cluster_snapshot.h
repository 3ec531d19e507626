// Gathers checkpoints of all partitions that show one moment, from their leaders
// (docs/internals/psync.md). One object makes one attempt. The leaders keep the checkpoints for as
// long as it exists.
//
// A checkpoint holds the state at its beginning, so the partitions are locked only while their
// checkpoints begin. Writes wait for three round trips, whatever the size of the data. An earlier
// round of checkpoints leaves few changed keys for these, so that few values must be copied when
// writes continue.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "base/system_random.h"
#include "server/transfer/backup/checkpoint_set.h"
#include "server/transfer/backup/export_calls.h"

namespace server {

class ClusterSnapshot {
 public:
  struct Options {
    uint32_t lock_ttl_ms;  // The longest that writes wait if a leader stops answering.
    std::shared_ptr<ExportProgress> progress;
  };

  // `done` runs in a later event loop iteration, and may destroy this object. The readers block, so
  // only a worker may use them.
  ClusterSnapshot(Shard& home, ExportCalls& calls, Options options, OnCheckpointSet done);
  ~ClusterSnapshot();

 private:
  class Steps;
  using Next = void (ClusterSnapshot::*)();

  void Prepare();
  void Lock();
  void Cut();
  void Unlock();
  void Open();
  void Finish();
  void Keep();
  // Both continue with `next` once all have succeeded.
  void AskLeaders(ExportRequest::Kind kind, Next next);
  void SendSteps(StepRequest::Kind kind, Next next);
  Deferred StepFor(uint32_t partition, StepRequest::Kind kind);
  void ReleaseLocks();
  void Fail(const std::string& error);

  Shard& home_;
  ExportCalls& calls_;
  const Options options_;
  OnCheckpointSet done_;  // Null once it has run.
  const uint64_t id_ = base::RandomBits();
  const Rank rank_{home_.state().time.wall_ms, {id_, 0}};
  CheckpointSet set_;
  std::map<raft::NodeId, std::vector<ExportedPart>> leaders_;
  std::map<uint32_t, uint64_t> tickets_;  // Of the partitions that may be locked.
  size_t missing_ = 0;
  base::Lifetime lifetime_;
};

}  // namespace server
