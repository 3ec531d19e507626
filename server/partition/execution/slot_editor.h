// Logs and applies the changes to a partition's slots and to its foreign keys. Nothing else changes
// a foreign key, apart from the commands that clear or swap whole databases.
#pragma once

#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "server/call/cold_values.h"
#include "server/partition/execution/gates.h"
#include "server/partition/execution/key_notifier.h"
#include "server/partition/execution/slot_record.h"
#include "server/partition/execution/watches.h"

namespace server {

// Visits the commands of the changes of kind kEffect, which need their keys' values.
void ForEachEffect(const SlotEdit& edit, base::FunctionRef<void(const KeyUse&)> visit);

class SlotEditor {
 public:
  SlotEditor(PartitionState& state, OpenEntry& entry, Gates& gates, KeyNotifier& notifier,
             Watches& watches)
      : state_(state), entry_(entry), gates_(gates), notifier_(notifier), watches_(watches) {}

  // Must succeed before an edit with effects is logged. Otherwise only this replica would skip one.
  storage::Status LoadValues(const SlotEdit& edit);
  // Adds the edit to the open entry, so the partition must be able to propose. Returns false if a
  // change is malformed. All replicas then skip that change.
  bool Log(const SlotEdit& edit);
  // `index` is that of the marker's entry, or 0 if that is committed. Fails if a value cannot be
  // read. That value is lost then, and the other changes are applied, unless memory is short.
  storage::Status Apply(std::span<const std::string_view> marker, raft::Index index);
  // Restores the record from before the entry `first`, which is truncated. The changed keys are
  // left to MissingKeys. Returns false if a value has been arriving in pieces since.
  bool TakeBack(raft::Index first);
  void OnKeyspaceReplaced();
  void ReadRecord();  // It also counts the foreign keys.

  bool editing() const { return editing_; }  // No client must learn of the current change.

 private:
  // An edit whose entry may still be truncated.
  struct Uncommitted {
    raft::Index index;
    std::optional<std::string> record_before;
    bool involves_pieces;
  };

  bool Run(const SlotEdit& edit, raft::Index index);
  void Remember(const SlotEdit& edit, raft::Index index);
  void SetRecord(const SlotEdit& edit, raft::Index index);
  void MarkForeign();
  void CountForeign();
  bool Change(const KeyChange& change);
  bool Put(const KeyChange& change, const storage::HashedKey& key);
  bool Stage(const KeyChange& change, const storage::HashedKey& key);
  bool RunEffect(const KeyChange& change);

  PartitionState& state_;
  OpenEntry& entry_;
  Gates& gates_;
  KeyNotifier& notifier_;
  Watches& watches_;
  std::deque<Uncommitted> uncommitted_;
  bool editing_ = false;
};

}  // namespace server
