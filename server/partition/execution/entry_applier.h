// Applies log entries that this replica has not executed itself, and collects their receipts.
//
// Values are copied from the entry into the keyspace. An entry holds many values, so a key that
// pointed into the entry would keep all of them in memory.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/partition/execution/digest_task.h"
#include "server/partition/execution/gates.h"
#include "server/partition/execution/memory/replay_eviction.h"
#include "server/partition/execution/missing_keys.h"
#include "server/partition/execution/omissions.h"
#include "server/partition/execution/partition_owner.h"
#include "server/partition/execution/partition_state.h"
#include "server/partition/execution/receipts.h"
#include "server/partition/execution/slot_editor.h"
#include "server/partition/execution/watches.h"

namespace server {

class EntryApplier {
 public:
  EntryApplier(PartitionState& state, const Gates& gates, const Eviction& eviction,
               Digests& digests, SlotEditor& slots, Watches& watches, PartitionOwner& owner);

  struct Lack {
    size_t bytes = 0;
    std::vector<LargeKey> keys;
  };
  // Stops at an effect that does not fit into `memory`. The caller must then discard the keyspace.
  // It calls `make_room` between effects, for each kStepBytes by which the entry grows the
  // keyspace.
  static constexpr size_t kStepBytes = 2 << 20;
  Lack Apply(const raft::Entry& entry, base::BudgetRef memory, base::FunctionRef<void()> make_room);
  ReplayEviction& replay_eviction() { return replay_eviction_; }
  // The memory that effects such as COPY have asked for since the last call.
  size_t TakeAskedBytes() { return std::exchange(asked_bytes_, 0); }
  bool applying() const { return applying_; }
  // Returns the index of the entry being applied if it is uncommitted, else 0.
  raft::Index uncommitted_index() const { return uncommitted_index_; }
  raft::Index index() const { return index_; }  // Of the entry being applied.
  // Whether the changes of all later entries have come through Apply, and none by a snapshot.
  bool HasAppliedAllAfter(raft::Index index) const {
    return first_index_ != 0 && first_index_ <= index + 1;
  }
  // For a keyspace that was loaded without this data. It holds until OnGap.
  void set_omissions(Omissions omissions) { omissions_ = std::move(omissions); }
  const Omissions& omissions() const { return omissions_; }

  MissingKeys& missing() { return missing_; }

  // See ReceiptReader.
  void set_receipt_sender(uint64_t sender) { receipts_.set_sender(sender); }
  void OnGap() {
    receipts_.OnGap();
    omissions_ = {};
    first_index_ = 0;
    replay_eviction_.End();
  }
  CommittedReceipts TakeReceipts();

 private:
  void RunEffect(std::span<const std::string_view> effect, int database, int64_t now_ms);
  void ApplySlotEdit(std::span<const std::string_view> marker);
  void AskForStep();
  bool IsOnlyCopy() const;
  void OnValueUnreadable(const KeyUse& effect, int64_t now_ms, const storage::Error& error);

  PartitionState& state_;
  const Gates& gates_;
  const Eviction& eviction_;
  Digests& digests_;
  SlotEditor& slots_;
  Watches& watches_;
  PartitionOwner& owner_;
  ReplayEviction replay_eviction_;
  Call::Environment environment_;
  bool applying_ = false;
  raft::Index index_ = 0;
  raft::Index first_index_ = 0;  // The first since the last gap; 0: none.
  raft::Index uncommitted_index_ = 0;
  ReceiptReader receipts_;
  Omissions omissions_;
  MissingKeys missing_{state_};
  Lack lack_;
  size_t asked_bytes_ = 0;
  std::string reply_;  // Reused between effects.
};

}  // namespace server
