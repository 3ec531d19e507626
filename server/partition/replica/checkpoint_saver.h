// Takes one partition's checkpoint: captures its keyspace in slices between commands, has a worker
// write and ingest them, and releases the log below it (docs/internals/storage.md). Runs on the
// partition's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/memory_budget.h"
#include "raft/core/types.h"
#include "server/partition/replica/executor.h"
#include "storage/checkpoint/capture.h"
#include "storage/checkpoint/checkpoint_store.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {

struct NodeLimits;
class Partition;
class PartitionState;

class CheckpointSaver {
 public:
  CheckpointSaver(Partition& partition, storage::CheckpointStore& store, Executor& executor,
                  NodeLimits* limits = nullptr);
  ~CheckpointSaver();

  // For the checkpoints that start from now on; see storage::TierPlan.
  using Placing = storage::Placing;
  const Placing& placing() const { return placing_; }
  void set_placing(const Placing& placing) { placing_ = placing; }

  // Starts a checkpoint unless one is running. The partition must be sealed.
  bool Start();
  bool running() const { return running_ != nullptr; }
  struct Progress {
    uint64_t keys = 0;   // Keys captured so far.
    uint64_t total = 0;  // All keys at the start. Unchanged keys are not captured.
  };
  Progress progress() const;

  // Captures about `bytes_max` more bytes. Returns true if it should be called again soon.
  // It captures more while the node's captures preserve much.
  bool Advance(size_t bytes_max);
  // Whether the captures preserve too much, so that changes to this partition should wait.
  bool is_behind() const { return pace_ == Pace::kBehind; }
  size_t preserved_bytes() const { return preserved_bytes_; }  // At the last Advance.

  // The position of the running checkpoint, while that entry is not committed.
  std::optional<raft::Position> uncommitted() const;
  // Puts the running checkpoint on disk without waiting for the commit, and returns true once it is
  // there. It keeps running until the commit, so only a snapshot can read it before. A replica with
  // a log must not call this: its next start would take the entry for committed.
  bool IngestEarly();
  bool ingests_early() const;
  // Whether such a checkpoint was aborted at this position. It must not be loaded.
  bool IsAbandoned(const raft::Position& last) const { return last == abandoned_; }

  // Whether the checkpoint waits, or has failed, for the memory of a long record that is gone.
  bool LacksMemoryNeedlessly() const;
  // Discards the running checkpoint, because a truncation or snapshot has replaced its state.
  void Abort();
  // Discards the running checkpoint if it waits for an entry to commit.
  void AbortUncommitted();

  enum class Outcome {
    kDone,
    kFailed,   // The disk returned an error, or see Result::lacks_memory.
    kAborted,  // Its state was replaced or did not commit, which says nothing about the disk.
  };
  struct Result {
    Outcome outcome = Outcome::kDone;
    std::string error;    // Empty for kDone.
    raft::Position last;  // The last entry that the checkpoint includes.
    uint64_t keys = 0;
    uint64_t bytes = 0;
    uint64_t duration_ms = 0;
    bool lacks_memory = false;  // It has failed for a long key or record.
  };
  // The outcome of a checkpoint that ended since the last call.
  std::optional<Result> TakeResult();
  bool has_result() const { return result_.has_value(); }

  // Returns the log position of the newest checkpoint.
  raft::Position newest() const { return newest_; }
  void set_newest(raft::Position newest) { newest_ = newest; }
  // A full checkpoint is needed when the one on disk is not the base of this keyspace's changes.
  void set_full_next(bool full) { full_next_ = full; }
  // The checkpoint on disk cannot be read. The mark stays until a full one has replaced it.
  void MarkDamaged() { damaged_ = true; }
  bool damaged() const { return damaged_; }

 private:
  struct Running;
  enum class Pace { kUsual, kHurried, kBehind };

  bool ApplyRelocations(size_t count_max);
  bool ReserveForRecords();
  void SetPreserved(size_t bytes);
  void WriteSlice(storage::CaptureSlice slice);
  void FinishAndIngest();
  void End(Result result);
  void AbandonIfEarly();
  void Discard(Outcome outcome, std::string reason);

  Partition& partition_;
  PartitionState& state_;
  storage::CheckpointStore& store_;
  Executor& executor_;
  NodeLimits* const limits_;
  size_t preserved_bytes_ = 0;
  base::Reservation record_memory_;
  size_t lacking_bytes_ = 0;  // What the last checkpoint could not reserve for its records.
  Pace pace_ = Pace::kUsual;
  std::shared_ptr<Running> running_;  // Shared with the worker during a step.
  std::optional<Result> result_;
  raft::Position newest_;
  std::optional<raft::Position> abandoned_;
  Placing placing_;
  bool full_next_ = false;
  bool damaged_ = false;
};

}  // namespace server
