// Decides whether a command may run. Execution cannot be undone, so all refusals come first.
#pragma once

#include <cstdint>

#include "server/call/command.h"
#include "server/partition/execution/gates.h"
#include "server/partition/execution/memory/eviction.h"
#include "server/partition/execution/open_entry.h"
#include "server/partition/execution/partition_state.h"

namespace server {

enum class Admission {
  kYes,
  kMoved,             // Another node leads: leader() names it.
  kNoLeader,          // No proven leader: wait, then CLUSTERDOWN.
  kLoading,           // The keyspace is still loading.
  kOutOfMemory,       // -OOM
  kDiskError,         // -MISCONF: the log's disk is full.
  kCheckpointFailed,  // -MISCONF: stop-writes-on-bgsave-error.
  kFewReplicas,       // -NOREPLICAS: min-replicas-to-write.
  kReadOnly,          // -READONLY: a standby, or a replica of a Redis.
};

class AdmissionControl {
 public:
  AdmissionControl(const PartitionState& state, OpenEntry& entry, const Gates& gates,
                   Eviction& eviction)
      : state_(state), entry_(entry), gates_(gates), eviction_(eviction) {}

  // See Partition::Admit. `nested` means that another command is running, which rules out sealing
  // and eviction.
  Admission Admit(const Command& command, bool stale, uint64_t monotonic_ms, bool nested);
  bool CannotHold(size_t bytes) const { return eviction_.CannotHold(bytes); }

  // min-replicas-to-write
  void set_replicas_min(int64_t replicas) { replicas_min_ = replicas; }
  void set_redis_replicas(int64_t replicas) { redis_replicas_ = replicas; }
  // Sets the result for writes that would otherwise run. kYes allows them again.
  void RefuseWrites(Admission refused) { writes_refused_ = refused; }
  // Commands get LOADING while Redis's data replaces the keyspace.
  void set_replacing(bool replacing) { replacing_ = replacing; }
  bool disk_full() const { return writes_refused_ == Admission::kDiskError; }

 private:
  const PartitionState& state_;
  OpenEntry& entry_;
  const Gates& gates_;
  Eviction& eviction_;
  int64_t replicas_min_ = 0;
  int64_t redis_replicas_ = 0;
  Admission writes_refused_ = Admission::kYes;
  bool replacing_ = false;
  bool could_evict_ = true;  // The last result of EvictSome.
};

}  // namespace server
