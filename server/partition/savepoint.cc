#include "server/partition/savepoint.h"

#include <algorithm>
#include <cassert>

#include "discovery/partition_map.h"
#include "discovery/slots.h"
#include "server/call/key_positions.h"
#include "server/partition/ledger.h"
#include "server/partition/partition.h"
#include "server/partition/transaction_messages.h"
#include "storage/keyspace/value_codec.h"

namespace server {

Savepoint::Savepoint(Partition& partition, uint64_t script_id)
    : partition_(partition),
      script_id_(script_id),
      entry_bytes_(partition.entry().bytes()),
      notifications_(partition.notifier().size()),
      messages_(partition.services()) {
  partition.execution().set_savepoint(this);
}

void Savepoint::Declare(const Command& command, std::span<const std::string_view> args) {
  (void)ForEachKey(command, args, [this](std::string_view key) { declared_.push_back(key); });
}

void Savepoint::OnWatchedChange(int database, std::string_view key) {
  if (!partition_.watches().list().empty()) watched_.emplace(database, key);
}

void Savepoint::BeforeChange(int database, const storage::HashedKey& key) {
  if (!can_undo_) return;
  const auto next = before_.lower_bound({database, key.key});
  if (next != before_.end() && next->first == Key(database, key.key)) return;
  Range& range = before_.emplace_hint(next, Key(database, CopyOf(key.key)), Range())->second;
  const storage::Item* item = partition_.keyspace().database(database).Find(key);
  if (item == nullptr) return;
  can_undo_ = abandoned_ || ShouldCopy(*item);
  if (!can_undo_) return;
  range.begin = values_.size();
  storage::EncodeValue(*item, values_);
  range.size = values_.size() - range.begin;
}

std::string_view Savepoint::CopyOf(std::string_view key) {
  auto* copy = static_cast<char*>(arena_.allocate(key.size() + 1, /*alignment=*/1));
  return {copy, key.copy(copy, key.size())};
}

bool Savepoint::ShouldCopy(const storage::Item& item) {
  constexpr size_t kSmallBytesMax = 8 << 10;
  if (item.memory_bytes() <= kSmallBytesMax) return true;
  changed_large_value_ = true;
  if (partition_.locked().CoversPartOf(discovery::SlotOf(item.key()))) return true;
  if (item.memory_bytes() > kTransactionBytesMax) return false;
  return left_slots_ || !partition_.execution().script_history().StaysLocal(script_id_);
}

bool Savepoint::MayRun(const Command& command, std::span<const std::string_view> args) {
  if (abandoned_ || (command.flags & kPubSub) != 0) return !abandoned_;
  bool local = !UsesUnnamedKeys(command, args);
  left_slots_ = left_slots_ || !local;
  (void)ForEachKey(command, args, [&](std::string_view key) {
    local =
        local && IsHere(key) && !partition_.locked().Conflicts(key, (command.flags & kWrite) != 0);
  });
  abandoned_ = !local && can_undo_;
  return local;
}

bool Savepoint::IsHere(std::string_view key) {
  constexpr size_t kComparedMax = 16;  // Beyond it, computing the slot is cheaper.
  if (declared_.size() <= kComparedMax && std::ranges::find(declared_, key) != declared_.end())
    return true;
  if (slots_.empty()) {
    for (const std::string_view each : declared_) slots_.insert(discovery::SlotOf(each));
  }
  const uint16_t slot = discovery::SlotOf(key);
  const bool here =
      discovery::PartitionMap(partition_.options().partitions).PartitionOf(slot) == partition_.id();
  if (slots_.empty()) {
    slots_.insert(slot);
    if (!here) wanted_slot_ = slot;
  }
  left_slots_ = left_slots_ || !slots_.contains(slot);
  return here;
}

void Savepoint::Keep() {
  End();
  for (const auto& [database, key] : watched_)
    partition_.watches().list().KeyChanged(database, key);
  messages_.Publish();
}

void Savepoint::Undo() {
  assert(can_undo_);
  storage::Keyspace& keyspace = partition_.keyspace();
  for (const auto& [name, range] : before_) {
    const storage::HashedKey key = keyspace.Hash(name.second);
    storage::Database& database = keyspace.database(name.first);
    database.Delete(key);
    if (range.size == 0) continue;
    const std::string_view value = std::string_view(values_).substr(range.begin, range.size);
    database.Insert(key, storage::DecodeValue(key.key, value, keyspace.hash_seed())->release());
  }
  End();
  partition_.notifier().DropEventsFrom(notifications_);
  partition_.entry().Truncate(entry_bytes_);
  // Reads of the restored keys wait for the open entry, so it has to be proposed.
  if (!before_.empty()) Ledger(partition_.state(), partition_.entry()).LogNothing();
}

void Savepoint::End() {
  partition_.execution().set_savepoint(nullptr);
  if (left_slots_ || (changed_large_value_ && !abandoned_))
    partition_.execution().script_history().Note(script_id_, !left_slots_);
}

}  // namespace server
