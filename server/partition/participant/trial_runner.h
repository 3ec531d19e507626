// Runs the operations of a transaction on the large values that it has locked, and undoes them at
// once. So the log, checkpoints and other clients never see them.
//
// The participant thus keeps no state between two trials but the lock. Each trial first applies the
// effects of the key's earlier operations again, and the work that finally commits consists of
// ordinary effects.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "server/partition/execution/partition.h"
#include "server/partition/participant/lock_table.h"

namespace server {

class TrialRunner final : private EffectLog,
                          private ReadGate,
                          private KeyEvents,
                          private storage::ChangeObserver {
 public:
  TrialRunner(Partition& partition, const LockHolder& holder, int64_t now_ms, size_t bytes_max)
      : partition_(partition), holder_(holder), now_ms_(now_ms), bytes_max_(bytes_max) {}

  // Runs operations until the key is gone or is_full().
  TrialResult Run(const Trial& trial);
  // Whether the results so far exceed `bytes_max`.
  bool is_full() const { return bytes_ > bytes_max_ || lacks_memory_; }
  bool lacks_memory() const { return lacks_memory_; }  // The last result is incomplete then.

 private:
  void Apply(const StoredCommand& effect);
  void RunOperations(TrialResult& outcome);
  void Operate(const Operation& operation);
  storage::Item* FindItem();

  // EffectLog, ReadGate, KeyEvents and ChangeObserver
  void LogAsIs(int database) override { Log(database, args_); }
  void Log(int database, std::span<const std::string_view> command) override;
  void OnRead(int database, const storage::HashedKey& key) override;
  void OnReadAll() override { left_key_ = true; }
  void OnKeyEvent(KeyEvent kind, std::string_view event, int database,
                  std::string_view key) override;
  void OnChange(int database, const storage::HashedKey& key) override;
  void OnClear(int /*database*/) override { left_key_ = true; }

  Partition& partition_;
  const LockHolder& holder_;
  const int64_t now_ms_;
  const size_t bytes_max_;
  size_t bytes_ = 0;
  bool lacks_memory_ = false;
  const Trial* trial_ = nullptr;
  storage::HashedKey key_;
  // Of the running operation:
  std::span<const std::string_view> args_;
  OperationResult result_;
  bool left_key_ = false;
};

}  // namespace server
