// The two kinds of log that a replica may write to: its share of the shard's log on disk, or none
// (appendonly no).
#pragma once

#include <deque>
#include <optional>
#include <string>

#include "raft/replica.h"
#include "server/partition/replica/log_spool.h"
#include "storage/wal/shared_log.h"

namespace server {

// Connects a replica to the shard's log, and maps log sequences to the replica's write ids.
class PartitionLog final : public raft::LogStorage {
 public:
  PartitionLog(storage::SharedLog& log, storage::PartitionId partition)
      : log_(log), partition_(partition) {}

  void Store(uint64_t write_id, const std::optional<raft::HardState>& hard_state,
             std::span<const raft::Entry> entries) override;
  void ResetTo(const raft::SnapshotInfo& info) override;
  std::optional<raft::Term> TermAt(raft::Index index) const override;
  size_t PayloadBytesAt(raft::Index index) const override {
    return log_.PayloadBytesAt(partition_, index);
  }
  std::vector<raft::Entry> Read(raft::Index first, size_t bytes_max) const override;

  // Makes Read return configuration entries up to `index` as no-ops. They belong to the group that
  // existed before the replica was re-created.
  void IgnoreConfigurationsTo(raft::Index index) { no_configurations_to_ = index; }

  // Returns the last write id that `sequence` covers, or nullopt if it covers no new one.
  std::optional<uint64_t> TakeStored(uint64_t sequence);
  bool has_pending() const { return !pending_.empty(); }

  // Returns the error if a stored entry could not be read back, else null.
  const std::string* unreadable() const { return unreadable_ ? &*unreadable_ : nullptr; }

 private:
  struct Pending {
    uint64_t write_id;
    uint64_t sequence;
  };

  storage::SharedLog& log_;
  const storage::PartitionId partition_;
  raft::Index no_configurations_to_ = 0;
  std::deque<Pending> pending_;
  mutable std::optional<std::string> unreadable_;
};

// Keeps nothing for the next start (appendonly no). Entries count as stored at once, until
// a log takes over.
class NoLog final : public raft::LogStorage {
 public:
  explicit NoLog(LogSpool& spool) : spool_(spool) {}

  void ContinueIn(PartitionLog& log) { log_ = &log; }

  void Store(uint64_t write_id, const std::optional<raft::HardState>& hard_state,
             std::span<const raft::Entry> entries) override {
    if (log_ != nullptr) return log_->Store(write_id, hard_state, entries);
    stored_ = write_id;
    has_hard_state_ = has_hard_state_ || hard_state;
  }
  void ResetTo(const raft::SnapshotInfo& info) override {
    if (log_ != nullptr) log_->ResetTo(info);
    spool_.Clear();
  }
  std::optional<raft::Term> TermAt(raft::Index index) const override {
    return log_ != nullptr ? log_->TermAt(index) : spool_.TermAt(index);
  }
  size_t PayloadBytesAt(raft::Index index) const override {
    return log_ != nullptr ? log_->PayloadBytesAt(index) : 0;
  }
  std::vector<raft::Entry> Read(raft::Index first, size_t bytes_max) const override {
    return log_ != nullptr ? log_->Read(first, bytes_max) : spool_.Read(first, bytes_max);
  }

  bool has_hard_state() const { return has_hard_state_; }  // The next TakeStored covers one.
  std::optional<uint64_t> TakeStored() {
    has_hard_state_ = false;
    return std::exchange(stored_, std::nullopt);
  }

 private:
  LogSpool& spool_;
  PartitionLog* log_ = nullptr;
  bool has_hard_state_ = false;
  std::optional<uint64_t> stored_;
};

}  // namespace server
