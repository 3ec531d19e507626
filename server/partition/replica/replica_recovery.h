// Restores a partition's state from its checkpoint and log, at startup and after a truncation.
#pragma once

#include <functional>

#include "server/partition/execution/partition.h"
#include "server/partition/replica/checkpoint_loader.h"
#include "server/partition/replica/checkpoint_saver.h"
#include "server/partition/replica/host_options.h"
#include "server/partition/replica/host_owner.h"
#include "server/partition/replica/memory_shortage.h"
#include "server/partition/replica/partition_log.h"
#include "server/partition/replica/snapshots.h"

namespace server {

class ReplicaRecovery {
 public:
  // Pointers are null if the partition runs without the corresponding files.
  ReplicaRecovery(HostStatus& status, Partition& partition, const HostEnvironment& environment,
                  PartitionLog* partition_log, CheckpointSaver* saver, CheckpointLoader& loader,
                  Snapshots& snapshots, const HostOptions& options);

  using Start = std::function<void(const raft::Replica::Restored& restored)>;
  // Loads the keyspace and calls `start`, or reports the replica as lost.
  void Load(const Start& start);
  // Reloads the newest checkpoint. The replica then applies the log above it again.
  void Rebuild();
  bool rebuilding() const { return rebuilding_; }
  // Tries to end a MemoryShortage. `concludes`: see CheckpointSchedule::Conclude.
  void Tick(bool concludes);
  // Reports the replica as lost and returns false if a read of its log has failed.
  bool CheckLogReadable();
  void set_partition_log(PartitionLog& log) { partition_log_ = &log; }

 private:
  void Restore(const raft::SnapshotInfo& snapshot, const Start& start);
  void EndReplay();
  void OnReloaded(LoadedCheckpoint& loaded, const Omissions& omissions);
  bool LogContinues(const raft::Position& checkpoint) const;

  HostStatus& status_;
  Partition& partition_;
  PartitionState& state_ = partition_.state();
  storage::SharedLog* const log_;
  PartitionLog* partition_log_;
  CheckpointSaver* const saver_;
  CheckpointLoader& loader_;
  Snapshots& snapshots_;
  const raft::Configuration initial_;
  const bool recreated_;
  storage::SharedLog::Recovered recovered_;
  MemoryShortage shortage_;
  bool has_omitted_ = false;  // No checkpoint has been requested since.
  bool rebuilding_ = false;
  bool rebuild_again_ = false;
};

}  // namespace server
