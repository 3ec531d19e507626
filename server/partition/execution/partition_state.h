// A partition's keyspace, Raft replica, role and clocks, which all of its components share. Only
// Partition replaces the keyspace, and only RaftDriver changes the role.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "base/hybrid_clock.h"
#include "base/memory_budget.h"
#include "raft/replica.h"
#include "server/call/call.h"
#include "server/partition/execution/claims.h"
#include "server/partition/execution/iteration_time.h"
#include "server/partition/execution/slot_record.h"
#include "server/partition/execution/standby_record.h"
#include "storage/keyspace/keyspace.h"
#include "storage/wal/shared_log.h"

namespace server {

struct PartitionOptions {
  storage::PartitionId id = 0;
  raft::Core::Options raft = {};
  uint64_t hash_seed = 0;
  uint64_t random_seed = 0;
  size_t entry_bytes_max = 0;           // 0: the largest possible size.
  size_t full_entry_bytes = 48 << 10;   // An entry that fits one frame is copied less often.
  bool log_effects = true;              // False for a single server without files.
  bool reads_by_round = false;          // read-consistency readindex; see set_reads_by_round.
  storage::Thresholds thresholds = {};  // See set_thresholds.
  int databases = storage::kDatabases;  // See Call::Environment.
  bool clustered = false;
  // Without a leader, a gated reply fails with GateFailure::kUnknown after this time.
  int64_t unknown_after_ms = 1500;
  base::BudgetRef memory;              // The process's.
  base::HybridClock* clock = nullptr;  // The node's. Null: the partition has its own.
};

class PartitionState {
 public:
  explicit PartitionState(const PartitionOptions& options);
  PartitionState(const PartitionState&) = delete;
  PartitionState& operator=(const PartitionState&) = delete;

  const PartitionOptions& options() const { return options_; }
  storage::PartitionId id() const { return options_.id; }
  void StartLoggingEffects() { options_.log_effects = true; }  // See OpenEntry::StartLogging.
  bool has_log() const { return has_log_; }                    // On disk.
  void set_has_log(bool has) { has_log_ = has; }

  storage::Keyspace& keyspace() { return *keyspace_; }
  const storage::Keyspace& keyspace() const { return *keyspace_; }
  // The keys that transactions have locked. Empty unless this replica serves.
  Claims& locked() { return locked_; }
  KeyCounts& key_counts() { return key_counts_; }
  uint64_t& random_state() { return random_state_; }
  const storage::Thresholds& thresholds() const { return thresholds_; }
  // A value changes its encoding at its next write.
  void set_thresholds(const storage::Thresholds& thresholds) { thresholds_ = thresholds; }
  // CLIENT PAUSE stops expiry and eviction. Expired keys are still hidden from readers.
  void set_paused(bool paused) { paused_ = paused; }
  bool paused() const { return paused_; }
  // A standby, and a replica of a Redis, leave expiry and eviction to their source.
  void set_follows_master(bool follows) { follows_master_ = follows; }
  bool follows_master() const { return follows_master_ || is_standby(); }
  bool expires_keys() const { return !paused_ && !follows_master(); }
  // Call it after the keyspace or its StandbyRecord has changed.
  void ReadStandbyState() { standby_state_ = StandbyRecordOf(keyspace()).state; }
  StandbyState standby_state() const { return standby_state_; }
  bool is_standby() const { return IsStandby(standby_state_); }
  // No command runs until a checkpoint has saved them; see ReplayEviction.
  bool has_unlogged_evictions() const { return has_unlogged_evictions_; }
  void set_has_unlogged_evictions(bool has) { has_unlogged_evictions_ = has; }
  // No command runs from this monotonic time on; see cluster/healing/node_lease.h.
  void set_node_lease_end_ms(uint64_t end_ms) { node_lease_end_ms_ = end_ms; }
  uint64_t node_lease_end_ms() const { return node_lease_end_ms_; }
  bool needs_node_lease() const { return node_lease_end_ms_ != UINT64_MAX; }

  // The node's map of the slots, and what the log says about them.
  const discovery::PartitionMap& map() const { return map_; }
  const SlotRecord& slot_record() const { return slot_record_; }
  void set_slot_record(SlotRecord record);
  // Both have the same epoch for this partition. No command runs otherwise.
  bool in_step() const { return in_step_; }

  // Creates the replica. The three references must outlive its last use.
  void Start(const raft::Replica::Restored& restored, raft::Transport& transport,
             raft::LogStorage& log, raft::StateMachine& machine);
  bool started() const { return replica_ != nullptr; }
  bool serving() const { return serving_; }
  bool CanPropose() const { return serving_ && replica_->CanPropose(); }
  raft::NodeId leader() const { return started() ? core().leader() : raft::kNobody; }

  // These require started().
  raft::Replica& replica() { return *replica_; }
  const raft::Replica& replica() const { return *replica_; }
  const raft::Core& core() const { return replica_->core(); }
  raft::Term term() const { return core().term(); }
  std::optional<raft::Term> TermAt(raft::Index index) const { return core().log().TermAt(index); }
  bool IsLeader() const { return core().role() == raft::Role::kLeader; }
  raft::Index executed() const { return replica_->executed(); }
  // Counts the voting followers whose logs reach `index`.
  int64_t ReplicasWith(raft::Index index) const;

  // Call it once per event loop iteration.
  void SetTime(int64_t wall_ms, uint64_t monotonic_ms);
  // Replaces SetTime: the partition reads `time`, which must outlive it.
  void FollowTime(const IterationTime& time) { time_ = &time; }
  // Runs `work` with the wall clock set to `wall_ms`.
  void RunAsOf(int64_t wall_ms, base::FunctionRef<void()> work);
  base::HybridClock& clock() { return options_.clock != nullptr ? *options_.clock : own_clock_; }
  int64_t wall_ms() const { return time_->wall_ms; }
  uint64_t monotonic_ms() const { return time_->monotonic_ms; }
  uint64_t slow_ms() const { return time_->slow_ms(); }

 private:
  friend class Partition;
  friend class RaftDriver;

  void SwapKeyspace(std::unique_ptr<storage::Keyspace>& other) { keyspace_.swap(other); }
  void set_serving(bool serving) { serving_ = serving; }
  // Has no effect after FollowTime.
  void AdvanceTime(uint64_t monotonic_ms);

  PartitionOptions options_;
  std::unique_ptr<storage::Keyspace> keyspace_;
  std::unique_ptr<raft::Replica> replica_;
  base::HybridClock own_clock_;
  IterationTime own_time_;
  const IterationTime* time_ = &own_time_;
  uint64_t node_lease_end_ms_ = UINT64_MAX;
  bool has_log_ = false;
  bool serving_ = false;
  bool in_step_ = true;
  bool paused_ = false;
  bool has_unlogged_evictions_ = false;
  bool follows_master_ = false;
  StandbyState standby_state_ = StandbyState::kNever;
  KeyCounts key_counts_;
  uint64_t random_state_;
  storage::Thresholds thresholds_;
  Claims locked_{options_.random_seed};
  discovery::PartitionMap map_;
  SlotRecord slot_record_;
};

// The time by which reads delete expired keys, or 0 if they only hide them.
inline int64_t ExpiryMs(const PartitionState& state) {
  return state.expires_keys() && state.CanPropose() ? state.wall_ms() : 0;
}

}  // namespace server
