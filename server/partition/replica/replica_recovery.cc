#include "server/partition/replica/replica_recovery.h"

#include <memory>
#include <optional>
#include <utility>

#include "server/partition/execution/log_readers.h"

namespace server {

ReplicaRecovery::ReplicaRecovery(HostStatus& status, Partition& partition,
                                 const HostEnvironment& environment, PartitionLog* partition_log,
                                 CheckpointSaver* saver, CheckpointLoader& loader,
                                 Snapshots& snapshots, const HostOptions& options)
    : status_(status),
      partition_(partition),
      log_(environment.log),
      partition_log_(partition_log),
      saver_(saver),
      loader_(loader),
      snapshots_(snapshots),
      initial_(options.initial),
      recreated_(options.recreated),
      recovered_(options.recovered),
      shortage_(status, partition, saver, environment) {
  if (options.kept) snapshots.Keep(*options.kept);
}

void ReplicaRecovery::Load(const Start& start) {
  if (saver_ == nullptr || snapshots_.kept())
    return Restore({.last = {}, .configuration = initial_}, start);
  // These evictions are not logged, so no other replica may depend on the keys.
  const storage::EvictionPolicy& policy = partition_.eviction().policy();
  const bool drops_keys = !state_.options().clustered && policy.evicts_any() &&
                          (log_ == nullptr || !state_.follows_master());
  const auto on_loaded = [this, start, drops_keys](LoadedCheckpoint& loaded) {
    if (!loaded.warning.empty()) status_.Report(loaded.warning);
    // Starting without the checkpoint would lose acknowledged writes.
    if (!loaded.error.empty()) return status_.Lose("cannot load its checkpoint: " + loaded.error);
    if (loaded.keyspace) partition_.ReplaceKeyspace(std::move(loaded.keyspace));
    if (loaded.snapshot.last.index == 0 || recreated_) loaded.snapshot.configuration = initial_;
    saver_->set_newest(loaded.snapshot.last);
    if (drops_keys) partition_.applier().replay_eviction().Allow();
    if (loaded.dropped_keys != 0) {
      state_.set_has_unlogged_evictions(log_ != nullptr);
      saver_->set_full_next(true);  // Dropped rows leave no tombstones.
      status_.Report("has evicted what does not fit into memory keys=" +
                     std::to_string(loaded.dropped_keys));
    }
    Restore(loaded.snapshot, start);
    if (loaded.needed_bytes != 0 && state_.started())
      shortage_.Begin(loaded.needed_bytes, std::move(loaded.largest));
  };
  loader_.Load(on_loaded, {.memory = shortage_.memory(), .drops_keys = drops_keys});
}

void ReplicaRecovery::Restore(const raft::SnapshotInfo& snapshot, const Start& start) {
  if (recreated_ && recovered_.corrupt) {
    // Discard the corrupt log and continue from the checkpoint.
    recovered_ = {};
    if (log_ != nullptr) log_->Reset(state_.id(), snapshot.last, {});
  }
  if (recreated_ && partition_log_ != nullptr) {
    partition_log_->IgnoreConfigurationsTo(recovered_.last.index);
  }
  raft::Replica::Restored restored;
  restored.hard_state = recovered_.hard_state;
  restored.snapshot = snapshot;
  restored.last = recovered_.last;
  restored.executed = snapshot.last.index;
  if (restored.hard_state.term < snapshot.last.term) {
    // A replica stores a term before it votes in it. A group member without a stored term has
    // therefore lost its votes.
    const bool sole = snapshot.configuration.voters.size() == 1;
    if (!sole && restored.hard_state.term == 0) {
      return status_.Lose("has a checkpoint, and its log is gone");
    }
    // Otherwise the term was still being written along with its first entries, or no log is kept.
    restored.hard_state = {.term = snapshot.last.term};
  }
  if (!LogContinues(snapshot.last)) {
    // The log ends below its checkpoint or conflicts with it. Either the process stopped between
    // ingesting a snapshot and resetting the log, or no log is kept.
    restored.last = snapshot.last;
    if (log_ != nullptr && recovered_.last != snapshot.last) {
      log_->Reset(state_.id(), snapshot.last);
    }
  } else if (recovered_.start.index > snapshot.last.index) {
    return status_.Lose("has a gap between its checkpoint at " +
                        std::to_string(snapshot.last.index) + " and its log from " +
                        std::to_string(recovered_.start.index + 1));
  }
  // The snapshot's term may have reached the disk before the hard state that adopted it. No vote of
  // ours can have left in a term that was not stored.
  if (restored.hard_state.term < restored.last.term) {
    restored.hard_state = {.term = restored.last.term, .voted_for = raft::kNobody};
  }
  start(restored);
}

// Whether the log continues from this checkpoint. True if there is no checkpoint.
bool ReplicaRecovery::LogContinues(const raft::Position& checkpoint) const {
  if (checkpoint.index == 0) return true;
  if (log_ == nullptr || recovered_.last.index <= checkpoint.index) return false;
  const std::optional<raft::Term> term = log_->TermAt(state_.id(), checkpoint.index);
  return !term || *term == checkpoint.term;
}

void ReplicaRecovery::Rebuild() {
  if (std::exchange(rebuilding_, true)) {
    rebuild_again_ = true;
    return;
  }
  if (state_.replica().rebuilding()) snapshots_.UnloadIfLimited();
  const Omissions& omissions = shortage_.omissions();
  loader_.Load([this, omissions](LoadedCheckpoint& loaded) { OnReloaded(loaded, omissions); },
               {shortage_.memory(), omissions});
}

void ReplicaRecovery::OnReloaded(LoadedCheckpoint& loaded, const Omissions& omissions) {
  rebuilding_ = false;
  if (std::exchange(rebuild_again_, false)) return Rebuild();
  if (!loaded.warning.empty()) status_.Report(loaded.warning);
  if (!loaded.error.empty()) {
    return status_.Lose("cannot load its checkpoint: " + loaded.error);
  }
  if (!state_.replica().rebuilding()) return;  // A snapshot was installed meanwhile.
  if (saver_->IsAbandoned(loaded.snapshot.last))
    return status_.Lose("has only a checkpoint of entries that were not committed");
  if (loaded.needed_bytes != 0)
    return shortage_.Begin(loaded.needed_bytes, std::move(loaded.largest));
  if (!loaded.keyspace) {
    loaded.keyspace = std::make_unique<storage::Keyspace>(state_.keyspace().hash_seed());
  }
  // The loaded checkpoint may be a received snapshot that is not installed yet.
  if (loaded.snapshot.last.index > state_.core().commit()) {
    snapshots_.Install(std::move(loaded.keyspace), loaded.snapshot);
  } else {
    partition_.ReplaceKeyspace(std::move(loaded.keyspace));
    partition_.applier().set_omissions(omissions);
    state_.replica().Rebuilt(loaded.snapshot.last.index, omissions.last_index());
    shortage_.End();
    has_omitted_ = omissions.last_index() > loaded.snapshot.last.index;
    if (has_omitted_) saver_->set_full_next(true);  // Omitted rows leave no tombstones.
  }
  status_.RequestFlush();
}

// A client's DEL of an evicted key logs nothing, so the old checkpoint could bring that key back.
void ReplicaRecovery::EndReplay() {
  ReplayEviction& eviction = partition_.applier().replay_eviction();
  if (!state_.has_unlogged_evictions()) return eviction.End();
  if (saver_->newest().index >= state_.core().first_own()) {
    // An eviction between two entries has named the next entry as its write. Reads would wait for
    // that entry, which only a client's write creates.
    partition_.Seal();
    partition_.gates().hazards().WroteAll(state_.core().last().index);
    return eviction.End();
  }
  state_.keyspace().set_master_position({});  // Its stream would continue on keys that are gone.
  ForgetReadersUnlogged(state_.keyspace());
  DamageStandbyUnlogged(state_.keyspace());
  state_.ReadStandbyState();
  if (!saver_->running()) snapshots_.WantCheckpoint();
}

void ReplicaRecovery::Tick(bool concludes) {
  if (state_.serving()) EndReplay();
  if (shortage_.Tick({.loads = loader_.busy() || snapshots_.receiving(), .concludes = concludes}))
    Rebuild();
  if (!state_.replica().rebuilding() && std::exchange(has_omitted_, false))
    snapshots_.WantCheckpoint();
}

bool ReplicaRecovery::CheckLogReadable() {
  if (partition_log_ == nullptr || partition_log_->unreadable() == nullptr) return true;
  status_.Lose("cannot read its log: " + *partition_log_->unreadable());
  return false;
}

}  // namespace server
