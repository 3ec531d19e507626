#include "server/partition/execution/missing_keys.h"

#include <cassert>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/field_codec.h"
#include "base/function_ref.h"
#include "server/call/key_positions.h"
#include "server/partition/execution/effect_batch.h"
#include "server/partition/execution/ledger.h"
#include "server/partition/execution/omissions.h"
#include "server/partition/execution/receipts.h"
#include "server/partition/execution/slot_record.h"

namespace server {
namespace {

void ForEachNameOf(const KeyUse& effect, base::FunctionRef<void(int, std::string_view)> visit) {
  const int target = TargetDatabaseOf(effect);
  (void)ForEachKey(effect.command, effect.args, [&](std::string_view key) {
    visit(effect.database, key);
    if (target != effect.database) visit(target, key);
  });
}

// Whether no key's old value has an influence on another key.
bool IgnoresOldValues(const Command& effect) {
  return effect.Has(kEachKey) || ChangesStagedValue(effect) || effect.verb() == Verb::kFlushAll ||
         effect.verb() == Verb::kFlushDatabase;
}

SlotEdit SlotEditOf(std::span<const std::string_view> marker) {
  std::optional<SlotEdit> edit = base::DecodeFields<SlotEdit>(marker.back());
  assert(edit && "a marker of slots does not parse");
  return std::move(*edit);
}

}  // namespace

void MissingKeys::TakeBack(std::span<const raft::Entry> entries) {
  for (const raft::Entry& entry : entries) {
    if (entry.kind != raft::EntryKind::kCommands || !entry.payload) continue;
    EffectBatchReader reader(*entry.payload);
    resp::Parser::Command effect;
    for (int database = 0; !is_unknown_ && reader.Next(database, effect);)
      TakeBackEffect(database, effect.args);
  }
}

void MissingKeys::TakeBackEffect(int database, std::span<const std::string_view> effect) {
  if (database == kMarkerDatabase) {
    if (effect[0] == kLedgerMarker) Add(storage::kLedgerDatabase, effect[1]);
    if (effect[0] == kPositionMarker) is_unknown_ = true;
    if (effect[0] != kSlotsMarker) return;
    for (const KeyChange& change : SlotEditOf(effect).changes) Add(change.database, change.key);
    return;
  }
  const Command* command = CommandOf(effect);
  if (command == nullptr || command->Has(kAllKeys) || ChangesStagedValue(*command)) {
    is_unknown_ = true;
  } else if (!IsReceipt(effect)) {
    AddKeysOf({*command, effect, database});
  }
}

bool MissingKeys::Omits(int database, std::span<const std::string_view> effect,
                        std::span<const std::string_view> borrow) {
  if (is_unknown_) return true;
  if (database == kMarkerDatabase) {
    // The marker has the whole record.
    if (effect[0] == kLedgerMarker)
      names_.erase({storage::kLedgerDatabase, std::string(effect[1])});
    if (effect[0] != kSlotsMarker) return false;
    // A change concerns one key. If it uses the old value, the peer's value replaces its result.
    for (const KeyChange& change : SlotEditOf(effect).changes) {
      const bool replaces =
          change.kind == KeyChange::Kind::kDelete || change.kind == KeyChange::Kind::kPut;
      if (replaces && state_.keyspace().IsForeign(change.key))
        names_.erase({change.database, change.key});
    }
    return false;
  }
  const Command* command = CommandOf(effect);
  if (command == nullptr || IsReceipt(effect)) return false;
  const KeyUse use{*command, effect, database};
  const bool lacks_arguments =
      !borrow.empty() && names_.contains({storage::kLedgerDatabase, std::string(borrow[1])});
  if (!lacks_arguments && (IgnoresOldValues(*command) || !UsesMissingKey(use))) return false;
  is_unknown_ = command->Has(kAllKeys);
  AddKeysOf(use);
  return true;
}

bool MissingKeys::UsesMissingKey(const KeyUse& effect) const {
  bool is_missing = UsesUnnamedKeys(effect.command, effect.args);
  ForEachNameOf(effect, [&](int database, std::string_view key) {
    is_missing = is_missing || names_.contains({database, std::string(key)});
  });
  return is_missing;
}

void MissingKeys::AddKeysOf(const KeyUse& effect) {
  ForEachNameOf(effect, [this](int database, std::string_view key) { Add(database, key); });
}

void MissingKeys::Add(int database, std::string_view key) {
  constexpr size_t kNodeBytes = 96;
  if (is_unknown_) return;
  const auto [name, is_new] = names_.emplace(database, key);
  if (!is_new) return;
  // Deleting it now makes room for the peer's value.
  state_.keyspace().tier().Restore(*name, nullptr);
  names_bytes_ += kNodeBytes + key.size();
  is_unknown_ = !memory_.Cover(names_bytes_);
}

void MissingKeys::Restore(const storage::KeyName& key, storage::ItemPtr item) {
  if (names_.erase(key) != 0) state_.keyspace().tier().Restore(key, std::move(item));
}

raft::Payload MissingKeys::Abandon() {
  EffectBatch batch;
  for (const storage::KeyName& name : names_) {
    state_.keyspace().tier().Restore(name, nullptr);
    if (name.first == storage::kLedgerDatabase) {
      const std::string_view marker[] = {kLedgerMarker, name.second, ""};
      batch.AddCommand(kMarkerDatabase, marker, state_.wall_ms());
    } else if (state_.keyspace().IsForeign(name.second)) {
      const std::string edit =
          base::EncodeFields(SlotEdit{.changes = {{.database = name.first, .key = name.second}}});
      const std::string_view marker[] = {kSlotsMarker, edit};
      batch.AddCommand(kMarkerDatabase, marker, state_.wall_ms());
    } else {
      const std::string_view effect[] = {"del", name.second};
      batch.AddCommand(name.first, effect, state_.wall_ms());
    }
  }
  Clear();
  return std::make_shared<const std::string>(batch.Take());
}

void MissingKeys::Clear() {
  names_.clear();
  names_bytes_ = 0;
  memory_.ShrinkTo(0);
  is_unknown_ = false;
}

}  // namespace server
