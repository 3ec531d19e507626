// The log entry that a leader is filling with effects. Its index is known before it is proposed, so
// replies can already wait for it.
#pragma once

#include <algorithm>
#include <span>
#include <string_view>

#include "server/partition/execution/effect_batch.h"
#include "server/partition/execution/partition_state.h"
#include "server/partition/execution/receipts.h"

namespace server {

class ArgumentBorrower;

// Follows what a leader changes.
class ChangeListener : public storage::ChangeObserver {
 public:
  virtual void OnSealed(std::string_view payload) = 0;  // The effects of those changes.
};

class OpenEntry {
 public:
  explicit OpenEntry(PartitionState& state);

  raft::Index index() const { return index_; }
  bool empty() const { return batch_.empty() && !unlogged_changes_; }
  // Returns the index of the last command that changed data, or a later index.
  raft::Index last_write() const { return index_ - (empty() ? 1 : 0); }
  // Whether admitting the next command begins a new entry.
  bool full() const { return batch_.bytes() > state_.options().full_entry_bytes; }
  size_t BytesLeft() const {
    return logs_effects_ ? bytes_max_ - std::min(batch_.bytes(), bytes_max_) : SIZE_MAX;
  }
  // Estimates the memory that logging and replicating this entry takes, with that many more bytes.
  size_t MemoryFor(size_t bytes) const;
  // The same if their space is reserved, which saves the copies of a growing entry.
  size_t MemoryIfReserved(size_t bytes) const;
  // See EffectBatch. Only for effects that the caller holds once more, as the queue of MULTI:
  // replaying the entry needs that memory.
  void Reserve(size_t bytes);
  bool HasReserved(size_t bytes) const;
  void EndReservation() { batch_.EndReservation(); }

  // Adds an effect. `raw` is its RESP encoding, if the caller has that.
  void Add(int database, std::span<const std::string_view> effect, std::string_view raw = {}) {
    if (!logs_effects_) {
      unlogged_changes_ = true;
    } else if (!raw.empty()) {
      batch_.AddRaw(database, raw, state_.wall_ms());
    } else {
      AddArguments(database, effect);
    }
  }
  size_t bytes() const { return batch_.bytes(); }
  // Drops the effects that were added since bytes() returned `bytes`.
  void Truncate(size_t bytes) { batch_.Truncate(bytes); }
  // Logs the reply of the write that has just run.
  void LogReceipt(const ReceiptKey& key, std::string_view reply) {
    AddReceipt(key, reply, state_.wall_ms(), batch_);
  }

  // Logs and sets Keyspace::master_position. The partition must be able to propose.
  void SetMasterPosition(std::string_view position);
  // Without a log, effects are recorded only while an EntryFeed reads them.
  void set_has_reader(bool has_reader) {
    logs_effects_ = has_reader || state_.options().log_effects;
  }
  // For a single server that gets a log. The entry must be empty.
  void StartLogging() {
    state_.StartLoggingEffects();
    logs_effects_ = true;
  }

  ChangeListener* listener() const { return listener_; }  // Usually null.
  void set_listener(ChangeListener* listener) { listener_ = listener; }
  // While it is set, it logs the effects.
  void set_borrower(ArgumentBorrower* borrower) { borrower_ = borrower; }

  // Proposes the entry, unless it is empty.
  void Seal();
  // Updates index() after the Raft core may have changed the log. The entry must be empty.
  void FollowLog();

 private:
  void AddArguments(int database, std::span<const std::string_view> effect);

  PartitionState& state_;
  const size_t bytes_max_;
  bool logs_effects_;
  bool unlogged_changes_ = false;  // Data has changed while logs_effects_ is off.
  raft::Index index_ = 1;
  EffectBatch batch_;
  ChangeListener* listener_ = nullptr;
  ArgumentBorrower* borrower_ = nullptr;
};

}  // namespace server
