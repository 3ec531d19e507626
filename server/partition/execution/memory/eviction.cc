#include "server/partition/execution/memory/eviction.h"

#include <algorithm>
#include <string_view>

#include "base/random.h"
#include "storage/keyspace/tiering/compressor.h"

namespace server {
namespace {

// Returns true if eviction should wait for more compression.
bool CompressTowards(storage::Keyspace& keyspace, uint64_t bytes_max) {
  storage::Compressor* const compressor = keyspace.compressor();
  if (compressor == nullptr) return false;
  compressor->KeepUp();
  if (compressor->yields()) return false;
  return compressor->ShrinkTo(bytes_max) == storage::Compressor::Shrinking::kUnderWay;
}

}  // namespace

void Eviction::SetPolicy(const storage::EvictionPolicy& policy, size_t keys_at_once) {
  keys_at_once_ = keys_at_once;
  if (policy == policy_) return;
  policy_ = policy;
  evictor_.Forget();
  survey_credit_bytes_ = -1;
}

uint64_t Eviction::GrowthLeft() const {
  if (allowance_.growth_max == UINT64_MAX) return UINT64_MAX;
  const uint64_t end = planned_bytes_ + allowance_.growth_max;
  return end - std::min<uint64_t>(end, state_.keyspace().charged_bytes());
}

// Like Redis, it may stop while still over the limit, to bound the latency of a command.
bool Eviction::EvictSome() {
  if (state_.paused()) return true;  // As in Redis: data does not grow during a pause.
  if (!state_.CanPropose()) return false;
  if (CompressTowards(state_.keyspace(), allowance_.bytes_max)) return true;
  if (on_limit_) on_limit_();
  for (size_t evicted = 0; over_memory(); ++evicted) {
    if (evicted == keys_at_once_ && evicted != 0) return true;
    const Outcome outcome = EvictOne();
    if (outcome == Outcome::kNoKey) return allowance_.others_make_room;
    if (outcome == Outcome::kLocked) return true;  // The next call continues.
  }
  return true;
}

void Eviction::CompressReserve() {
  is_compressing_reserve_ = CompressTowards(state_.keyspace(), allowance_.reserve.begin);
}

bool Eviction::CutSome() {
  constexpr int kKeysMax = 64;
  if (state_.paused() || !state_.CanPropose()) return false;
  const auto count_freed_since = [this](uint64_t before) {
    const uint64_t freed = before - std::min(before, state_.keyspace().charged_bytes());
    allowance_.cut -= std::min(allowance_.cut, freed);
    allowance_.bytes_max -= std::min(allowance_.bytes_max, freed);
  };
  const uint64_t charged = state_.keyspace().charged_bytes();
  const bool may_free_more =
      CompressTowards(state_.keyspace(), charged - std::min(charged, allowance_.cut));
  count_freed_since(charged);
  if (may_free_more) return true;
  for (int i = 0; i < kKeysMax && allowance_.cut != 0; ++i) {
    const uint64_t before = state_.keyspace().charged_bytes();
    // A cut of less than a key is rounded at random, or every partition would give up a whole one.
    const uint64_t key_bytes = before / std::max<size_t>(state_.keyspace().size(), 1);
    const bool is_rounded_off =
        allowance_.cut < key_bytes &&
        base::NextRandom(state_.random_state()) % key_bytes >= allowance_.cut;
    const Outcome outcome = is_rounded_off ? Outcome::kNoKey : EvictOne();
    if (outcome == Outcome::kNoKey) allowance_.cut = 0;
    if (outcome != Outcome::kEvicted) return false;
    count_freed_since(before);
  }
  return true;
}

storage::MemoryLayers Eviction::Survey() {
  // A partition without slots has only foreign keys, which it cannot give up.
  const bool has_slots = !state_.map().SlotsOf(state_.id()).empty();
  const storage::MemoryLayers layers =
      has_slots || state_.map().last_epoch() == 0
          ? storage::Evictor::Survey(state_.keyspace(), policy_, state_.random_state())
          : storage::MemoryLayers();
  survey_credit_bytes_ = static_cast<int64_t>(layers.front().bytes / 4);
  return layers;
}

Eviction::Outcome Eviction::EvictOne() {
  if (state_.is_standby()) return Outcome::kNoKey;
  storage::Keyspace& keyspace = state_.keyspace();
  storage::EvictionPolicy policy = policy_;
  policy.scarcity = keyspace.scarcity();
  // Few keys may free what is short, and a sample should have several of those.
  constexpr size_t kSamplesMax = 128;
  const size_t cold_keys = keyspace.tally().cold_keys;
  if (policy.scarcity != storage::Scarcity::kMemory) {
    const size_t useful =
        policy.scarcity == storage::Scarcity::kDisk ? cold_keys : keyspace.size() - cold_keys;
    policy.samples = std::max(
        policy.samples, std::min(policy.samples * keyspace.size() / (useful + 1), kSamplesMax));
  }
  const auto next = [&] { return evictor_.Next(keyspace, policy, state_.random_state()); };
  auto victim = next();
  constexpr int kForeignKeysMax = 32;
  for (int skipped = 0; victim && keyspace.IsForeign(victim->key.key); victim = next()) {
    if (++skipped == kForeignKeysMax) return Outcome::kLocked;
  }
  if (!victim) {
    if (survey_credit_bytes_ > 0) survey_credit_bytes_ = -1;  // The survey has promised more.
    return Outcome::kNoKey;
  }
  if (state_.locked().Covers(victim->key.key)) return Outcome::kLocked;
  const std::string_view effect[] = {"del", victim->key.key};
  entry_.Add(victim->database, effect);
  const auto before = static_cast<int64_t>(keyspace.charged_bytes());
  storage::Database& database = keyspace.database(victim->database);
  if (storage::KeyIndex* index = database.key_index()) index->BeforeEviction(victim->key.key);
  database.Delete(victim->key);
  survey_credit_bytes_ -= before - static_cast<int64_t>(keyspace.charged_bytes());
  if (victim->hidden) return Outcome::kEvicted;  // Clients already know that the key is gone.
  if (victim->expired) {
    notifier_.OnKeyEvent(KeyEvent::kExpired, "expired", victim->database, victim->key.key);
    ++state_.key_counts().expired;
  } else {
    notifier_.OnKeyEvent(KeyEvent::kEvicted, "evicted", victim->database, victim->key.key);
    ++state_.key_counts().evicted;
  }
  return Outcome::kEvicted;
}

}  // namespace server
