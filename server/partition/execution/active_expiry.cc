#include "server/partition/execution/active_expiry.h"

#include <string_view>

#include "storage/types/field_deadlines.h"

namespace server {

namespace {

bool MustStay(PartitionState& state, const storage::ItemHead& item) {
  return state.locked().Covers(item.key()) || state.keyspace().IsForeign(item.key());
}

}  // namespace

bool ActiveExpiry::MayExpire() const {
  if (!state_.serving() || !state_.expires_keys()) return false;
  for (const int index : state_.keyspace().databases_in_use()) {
    const storage::Database& database = state_.keyspace().database(index);
    if (database.expiring_size() + database.hashes_expiring_size() > 0) return true;
  }
  return false;
}

bool ActiveExpiry::ExpireSome(size_t sample_keys) {
  if (!state_.CanPropose()) return false;
  bool more = false;
  for (const int index : state_.keyspace().databases_in_use()) {
    storage::Database& database = state_.keyspace().database(index);
    if (database.hashes_expiring_size() > 0 && ExpireSomeFields(index, sample_keys)) more = true;
    if (database.expiring_size() == 0) continue;
    size_t seen = 0;
    size_t due = 0;
    std::vector<std::string> noted;
    uint64_t& cursor = key_cursors_[index];
    cursor = database.ScanExpiring(cursor, sample_keys, [&](const storage::ItemHead& item) {
      ++seen;
      if (item.expire_at_ms() > state_.wall_ms() || MustStay(state_, item)) return;
      if (item.has_note()) {
        if (!item.hidden() || item.discard_at_ms() <= state_.wall_ms())
          noted.emplace_back(item.key());
        return;
      }
      if (due == due_.size()) due_.emplace_back();
      due_[due++].assign(item.key());
    });
    if (due > 0) DeleteDue(index, std::span(due_).first(due));
    for (const std::string& key : noted) execution_.ExpireIfDue(index, key);  // It may be hidden.
    // Like Redis, continue while more than a tenth of a sample has expired.
    more = more || (due + noted.size()) * 10 > seen;
  }
  return more;
}

bool ActiveExpiry::ExpireSomeFields(int index, size_t sample_keys) {
  size_t seen = 0;
  size_t due = 0;
  uint64_t& cursor = field_cursors_[index];
  const auto visit = [&](const storage::ItemHead& item) {
    ++seen;
    // A hash whose fields expire never leaves memory.
    if (item.loaded().hash().deadlines()->first() > state_.wall_ms() || MustStay(state_, item))
      return;
    if (due == due_.size()) due_.emplace_back();
    due_[due++].assign(item.key());
  };
  const uint64_t next =
      state_.keyspace().database(index).ScanExpiringHashes(cursor, sample_keys, visit);
  const uint64_t expired_before = state_.key_counts().expired_fields;
  for (const std::string& key : std::span(due_).first(due)) execution_.ExpireIfDue(index, key);
  // A large hash loses only a part of its expired fields at a time, so the same sample follows.
  constexpr uint64_t kPartFieldsMin = 256;
  if (state_.key_counts().expired_fields >= expired_before + kPartFieldsMin) return true;
  cursor = next;
  return due * 10 > seen;
}

// One effect for all keys is much cheaper to log and apply than one for each.
void ActiveExpiry::DeleteDue(int database, std::span<const std::string> keys) {
  std::vector<std::string_view> effect{"del"};
  effect.insert(effect.end(), keys.begin(), keys.end());
  entry_.Add(database, effect);
  for (const std::string& key : keys) {
    state_.keyspace().database(database).Delete(state_.keyspace().Hash(key));
    notifier_.OnKeyEvent(KeyEvent::kExpired, "expired", database, key);
  }
  state_.key_counts().expired += keys.size();
}

void ActiveExpiry::OnKeyspaceReplaced() {
  key_cursors_.clear();
  field_cursors_.clear();
}

}  // namespace server
