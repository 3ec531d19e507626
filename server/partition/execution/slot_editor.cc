#include "server/partition/execution/slot_editor.h"

#include <algorithm>
#include <cassert>
#include <utility>
#include <vector>

#include "base/field_codec.h"
#include "server/partition/execution/transaction_messages.h"
#include "storage/keyspace/staged_value.h"
#include "storage/keyspace/tiering/compressor.h"
#include "storage/keyspace/tiering/value_reference.h"
#include "storage/keyspace/value_codec.h"

namespace server {

void ForEachEffect(const SlotEdit& edit, base::FunctionRef<void(const KeyUse&)> visit) {
  for (const KeyChange& change : edit.changes) {
    if (change.kind != KeyChange::Kind::kEffect) continue;
    const StoredCommand effect{change.database, change.data};
    if (const Command* row = effect.row()) visit({*row, effect.views(), change.database});
  }
}

bool SlotEditor::Log(const SlotEdit& edit) {
  const std::string encoded = base::EncodeFields(edit);
  const std::string_view marker[] = {kSlotsMarker, encoded};
  entry_.Add(kMarkerDatabase, marker);
  return Run(edit, entry_.index());
}

storage::Status SlotEditor::Apply(std::span<const std::string_view> marker, raft::Index index) {
  const std::optional<SlotEdit> edit = base::DecodeFields<SlotEdit>(marker.back());
  assert(edit && "a marker of slots does not parse");
  storage::Status loaded = LoadValues(*edit);
  if (loaded || loaded.error().code != storage::Code::kNoMemory) (void)Run(*edit, index);
  return loaded;
}

storage::Status SlotEditor::LoadValues(const SlotEdit& edit) {
  storage::Status loaded;
  if (!state_.keyspace().has_values_to_load()) return loaded;
  ForEachEffect(edit, [&](const KeyUse& use) {
    if (loaded)
      loaded = LoadValuesOf(use, state_.keyspace(),
                            {state_.options().memory, base::MemoryUse::kReplica});
  });
  return loaded;
}

bool SlotEditor::Run(const SlotEdit& edit, raft::Index index) {
  while (!uncommitted_.empty() && uncommitted_.front().index <= state_.core().commit())
    uncommitted_.pop_front();
  if (index != 0) Remember(edit, index);
  storage::Compressor* const compressor = state_.keyspace().compressor();
  if (compressor != nullptr && edit.kind == SlotEdit::Kind::kKeys) compressor->Insist();
  // The watches that came with the last chunk end if the source continues or starts again.
  const SlotRecord& before = state_.slot_record();
  if (before.complete && (edit.kind == SlotEdit::Kind::kKeys ||
                          (edit.record.epoch == before.epoch && !edit.record.complete))) {
    watches_.list().ChangedIf(
        [&](std::string_view key) { return state_.keyspace().IsForeign(key); });
  }
  editing_ = true;
  bool is_valid = true;
  for (const KeyChange& change : edit.changes) is_valid = Change(change) && is_valid;
  editing_ = false;
  if (edit.kind != SlotEdit::Kind::kKeys) SetRecord(edit, index);
  return is_valid;
}

void SlotEditor::Remember(const SlotEdit& edit, raft::Index index) {
  storage::Keyspace& keyspace = state_.keyspace();
  const storage::Database& ledger = keyspace.database(storage::kLedgerDatabase);
  const auto begins_value = [](const KeyChange& change) {
    return change.kind == KeyChange::Kind::kPiece || change.kind == KeyChange::Kind::kBegin;
  };
  const bool involves_pieces = ledger.Find(keyspace.Hash(kSlotPiecesKey)) != nullptr ||
                               storage::StagedValue(keyspace, kSlotStagedName).exists() ||
                               std::ranges::any_of(edit.changes, begins_value);
  std::optional<std::string> record;
  if (const storage::Item* item = ledger.FindLoaded(keyspace.Hash(kSlotRecordKey)))
    record = item->string();
  uncommitted_.emplace_back(index, std::move(record), involves_pieces);
}

bool SlotEditor::TakeBack(raft::Index first) {
  const auto begin = std::ranges::lower_bound(uncommitted_, first, {}, &Uncommitted::index);
  if (begin == uncommitted_.end()) return true;
  if (std::ranges::any_of(begin, uncommitted_.end(), &Uncommitted::involves_pieces)) return false;
  storage::Database& ledger = state_.keyspace().database(storage::kLedgerDatabase);
  const storage::HashedKey key = state_.keyspace().Hash(kSlotRecordKey);
  editing_ = true;
  ledger.Delete(key);
  if (begin->record_before) ledger.PutString(key, *begin->record_before);
  editing_ = false;
  uncommitted_.erase(begin, uncommitted_.end());
  if (SlotRecord record = SlotRecord::Of(state_.keyspace());
      record.foreign == state_.slot_record().foreign) {
    state_.set_slot_record(std::move(record));  // That saves counting the keys.
  } else {
    ReadRecord();
  }
  return true;
}

void SlotEditor::SetRecord(const SlotEdit& edit, raft::Index index) {
  storage::Keyspace& keyspace = state_.keyspace();
  storage::Database& ledger = keyspace.database(storage::kLedgerDatabase);
  const SlotRecord& record = edit.record;
  const bool is_new_epoch = record.epoch != state_.slot_record().epoch;
  ledger.PutString(keyspace.Hash(kSlotRecordKey), base::EncodeFields(record));
  if (record.arriving == 0) ledger.Delete(keyspace.Hash(kSlotPiecesKey));
  if (record.arriving == 0 || record.complete)
    storage::StagedValue(keyspace, kSlotStagedName).Drop();
  state_.set_slot_record(record);
  MarkForeign();
  if (edit.kind == SlotEdit::Kind::kRecount) CountForeign();
  if (edit.kind == SlotEdit::Kind::kLeave) {
    for (const ForeignTally& each : record.tallies)
      keyspace.database(each.database).foreign() = {each.keys, each.expiring};
  }
  if (!is_new_epoch) return;
  // Reads wait for the entry, and the keys that have arrived count as just written.
  if (index != 0) gates_.hazards().WroteAll(index);
  if (edit.kind == SlotEdit::Kind::kRecord) return;
  // A partition that adopts an epoch may have missed changes to its own keys.
  watches_.list().ChangedIf([&](std::string_view key) {
    return edit.kind == SlotEdit::Kind::kRecount || keyspace.IsForeign(key);
  });
  // The next owner knows nothing of this partition's tracking clients.
  if (notifier_.tracking()) notifier_.InvalidateAll(index, /*database=*/0);
}

void SlotEditor::OnKeyspaceReplaced() {
  uncommitted_.clear();
  ReadRecord();
}

void SlotEditor::ReadRecord() {
  state_.set_slot_record(SlotRecord::Of(state_.keyspace()));
  MarkForeign();
  if (!state_.slot_record().foreign.empty()) CountForeign();
}

void SlotEditor::MarkForeign() {
  discovery::KeySet keys = state_.slot_record().foreign_keys();
  if (keys.empty()) return state_.keyspace().SetForeign(nullptr);
  state_.keyspace().SetForeign(
      [keys = std::move(keys)](std::string_view key) { return keys.ContainsKey(key); });
}

void SlotEditor::CountForeign() {
  storage::Keyspace& keyspace = state_.keyspace();
  for (const int index : keyspace.databases_in_use()) {
    storage::Database& database = keyspace.database(index);
    storage::KeyTally foreign;
    uint64_t cursor = 0;
    do {
      cursor = database.Scan(cursor, database.size(), [&](const storage::ItemHead& item) {
        if (keyspace.IsForeign(item.key())) foreign.Add(storage::KeyTally::Of(&item));
      });
    } while (cursor != 0);
    database.foreign() = foreign;
  }
}

bool SlotEditor::Change(const KeyChange& change) {
  storage::Keyspace& keyspace = state_.keyspace();
  if (change.database < 0 || change.database >= storage::kDatabases ||
      !keyspace.IsForeign(change.key))
    return false;
  storage::Database& database = keyspace.database(change.database);
  const storage::HashedKey key = keyspace.Hash(change.key);
  database.foreign().Subtract(storage::KeyTally::Of(database.Find(key)));
  bool is_valid = true;
  if (change.kind == KeyChange::Kind::kDelete) {
    database.Delete(key);
  } else if (change.kind >= KeyChange::Kind::kBegin) {
    is_valid = Stage(change, key);
  } else {
    is_valid = change.kind == KeyChange::Kind::kEffect ? RunEffect(change) : Put(change, key);
  }
  database.foreign().Add(storage::KeyTally::Of(database.Find(key)));
  return is_valid;
}

bool SlotEditor::Put(const KeyChange& change, const storage::HashedKey& key) {
  if (change.data.size() != 1) return false;
  storage::Keyspace& keyspace = state_.keyspace();
  storage::Database& ledger = keyspace.database(storage::kLedgerDatabase);
  const storage::HashedKey pieces_key = keyspace.Hash(kSlotPiecesKey);
  const storage::Item* pieces = ledger.FindLoaded(pieces_key);
  std::string_view value = change.data[0];
  if (pieces != nullptr || change.kind == KeyChange::Kind::kPiece) {
    pieces = ledger.WriteString(pieces_key, pieces != nullptr ? pieces->string().size() : 0, value);
    if (change.kind == KeyChange::Kind::kPiece) return true;
    value = pieces->string();
  }
  auto item = storage::DecodeRow(key.key, value, keyspace.hash_seed());
  if (pieces != nullptr) ledger.Delete(pieces_key);
  if (!item || ((*item)->is_cold() && !(*item)->location().is_lost())) return false;
  storage::Database& database = keyspace.database(change.database);
  database.Delete(key);
  database.Insert(key, item->release())->set_access(change.access);
  return true;
}

bool SlotEditor::Stage(const KeyChange& change, const storage::HashedKey& key) {
  if (change.data.size() != 1 || change.kind > KeyChange::Kind::kPublish) return false;
  storage::Database& database = state_.keyspace().database(change.database);
  storage::StagedValue value(state_.keyspace(), kSlotStagedName);
  database.Delete(key);
  if (change.kind == KeyChange::Kind::kBegin) {
    value.Begin(change.staged_size());
    return true;
  }
  if (!value.Add(change.data[0])) return false;
  if (change.kind == KeyChange::Kind::kAdd) return true;
  auto item = value.Take(key.key);
  if (item) database.Insert(key, item->release())->set_access(change.access);
  return item.has_value();
}

bool SlotEditor::RunEffect(const KeyChange& change) {
  const StoredCommand effect{change.database, change.data};
  const Command* row = effect.row();
  if (row == nullptr) return false;
  const std::vector<std::string_view> args = effect.views();
  const KeyUse use{*row, args, change.database};
  PrepareLostKeys(use, state_.keyspace());
  if (!LoadValuesOf(use, state_.keyspace(), storage::kGrantedLoad)) {
    LoseResultsOf(use, state_.keyspace());
    return false;
  }
  const Call::Environment environment{
      .applying = true, .thresholds = &state_.thresholds(), .memory = base::kUnlimitedMemory};
  std::string reply;
  resp::Writer writer(reply, 2);
  Call call(args, writer, environment,
            {.keyspace = state_.keyspace(), .now_ms = change.now_ms, .database = change.database});
  row->handler(call);
  return true;
}

}  // namespace server
