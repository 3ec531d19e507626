// Partition: the keys that a leader deletes by itself, because their time has come or because there
// is no room for them. Followers are told, and never decide.
#include "server/partition/partition.h"
#include "storage/types/field_deadlines.h"

namespace server {

bool Partition::MayExpire() const {
  if (!serving_ || paused_) return false;
  for (int index = 0; index < keyspace_->databases_in_use(); ++index) {
    const storage::Database& database = keyspace_->database(index);
    if (database.expiring_size() + database.hashes_expiring_size() > 0) return true;
  }
  return false;
}

bool Partition::ExpireSome(size_t sample_keys) {
  if (!serving_ || !replica_->CanPropose()) return false;
  bool more = false;
  for (int index = 0; index < keyspace_->databases_in_use(); ++index) {
    storage::Database& database = keyspace_->database(index);
    if (database.hashes_expiring_size() > 0 && ExpireSomeFields(index, sample_keys)) more = true;
    if (database.expiring_size() == 0) continue;
    size_t seen = 0;
    size_t due = 0;
    uint64_t& cursor = expire_cursors_[static_cast<size_t>(index)];
    cursor = database.ScanExpiring(cursor, sample_keys, [&](const storage::Item& item) {
      ++seen;
      if (item.expire_at_ms() > time_->wall_ms) return;
      if (due == due_.size()) due_.emplace_back();
      due_[due++].assign(item.key());
    });
    if (due > 0) DeleteDue(index, std::span(due_).first(due));
    // Redis goes on while a sample held more than a tenth of dead keys.
    more = more || due * 10 > seen;
  }
  return more;
}

// The same for fields of hashes.
bool Partition::ExpireSomeFields(int index, size_t sample_keys) {
  size_t seen = 0;
  size_t due = 0;
  uint64_t& cursor = field_cursors_[static_cast<size_t>(index)];
  const auto visit = [&](const storage::Item& item) {
    ++seen;
    if (item.hash().deadlines()->first() > time_->wall_ms) return;
    if (due == due_.size()) due_.emplace_back();
    due_[due++].assign(item.key());
  };
  cursor = keyspace_->database(index).ScanExpiringHashes(cursor, sample_keys, visit);
  for (const std::string& key : std::span(due_).first(due)) ExpireIfDue(index, key);
  return due * 10 > seen;
}

// One effect for all of them: that is a fraction of what one for each would cost to log and apply.
void Partition::DeleteDue(int database, std::span<const std::string> keys) {
  std::vector<std::string_view> effect{"del"};
  effect.insert(effect.end(), keys.begin(), keys.end());
  Log(database, effect);
  for (const std::string& key : keys) {
    keyspace_->database(database).Delete(keyspace_->Hash(key));
    OnKeyEvent(KeyEvent::kExpired, "expired", database, key);
  }
  key_counts_.expired += keys.size();
}

void Partition::NoteUses(const storage::AccessClock& clock) { keyspace_->set_access_clock(&clock); }

void Partition::set_eviction(const storage::EvictionPolicy& policy, size_t keys_at_once) {
  evictions_at_once_ = keys_at_once;
  if (policy == eviction_) return;
  eviction_ = policy;
  evictor_.Forget();
}

// As Redis does, it stops after a while although more is to go: a command must not wait for that.
bool Partition::EvictSome() {
  if (paused_) return true;  // As Redis: what may run now does not grow the data.
  if (!serving_ || !replica_->CanPropose()) return false;
  for (size_t evicted = 0; over_memory(); ++evicted) {
    if (evicted == evictions_at_once_ && evicted != 0) return true;
    const auto victim = evictor_.Next(*keyspace_, eviction_, random_);
    if (!victim) return false;
    Evict(*victim);
  }
  return true;
}

void Partition::Evict(const storage::Evictor::Victim& victim) {
  const std::string_view effect[] = {"del", victim.key.key};
  Log(victim.database, effect);
  keyspace_->database(victim.database).Delete(victim.key);
  OnKeyEvent(KeyEvent::kEvicted, "evicted", victim.database, victim.key.key);
  ++key_counts_.evicted;
}

}  // namespace server
