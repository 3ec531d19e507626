#include "server/partition/host/tiering/value_repair.h"

#include <algorithm>
#include <utility>

#include "resp/split_args.h"
#include "server/partition/host/tiering/wanted_keys.h"
#include "server/partition/replica/replica_id.h"
#include "storage/keyspace/value_codec.h"

namespace server {
namespace {

constexpr uint64_t kTryAgainMs = 500;
constexpr size_t kAskedBytesMax = 4 << 20;

size_t AnswerBytesOf(const storage::ItemHead& item) {
  return std::max<size_t>(item.full_bytes(), 32 << 10);
}

}  // namespace

storage::ItemHead* ValueRepair::Find(const storage::KeyName& key) const {
  storage::Keyspace& keyspace = partition_.keyspace();
  return keyspace.database(key.first).Find(keyspace.Hash(key.second));
}

void ValueRepair::Tick() {
  if (idle()) return;
  const raft::Core& core = state_.core();
  peers_.clear();
  for (const auto* voters : {&core.configuration().voters, &core.configuration().outgoing}) {
    for (const raft::NodeId voter : *voters) {
      if (NodeOf(voter) != NodeOf(core.id()) && std::ranges::count(peers_, NodeOf(voter)) == 0)
        peers_.push_back(NodeOf(voter));
    }
  }
  // Only the leader's answer comes before the next change of a busy key.
  const raft::NodeId first = state_.IsLeader() ? helpful_ : NodeOf(state_.leader());
  std::rotate(peers_.begin(), std::ranges::find(peers_, first), peers_.end());

  TakeAnswers();
  const auto& suspects = partition_.keyspace().tier().suspects();
  asked_bytes_ = 0;
  for (const auto& [key, handle] : suspects) {
    const storage::ItemHead* item = cases_[key].ask_due_ms > state_.slow_ms() ? Find(key) : nullptr;
    if (item != nullptr) asked_bytes_ += AnswerBytesOf(*item);
  }
  for (auto each = cases_.begin(); each != cases_.end();) {
    const bool continues = suspects.contains(each->first) && Continue(each->first, each->second);
    if (!continues) answers_.erase(each->first);
    each = continues ? std::next(each) : cases_.erase(each);
  }
}

// Returns false if the case is over.
bool ValueRepair::Continue(const storage::KeyName& key, Case& state) {
  storage::ValueTier& tier = partition_.keyspace().tier();
  storage::ItemHead* item = Find(key);
  const uint64_t now_ms = state_.slow_ms();
  if (item == nullptr || !item->is_placed()) {
    tier.Settle(key, /*is_hopeless=*/false);
    return false;
  }
  if (state.record == 0) {
    state.record = item->location().id();
    state.since_ms = now_ms;
  }
  if (state.record != item->location().id()) return false;  // The next tick opens another case.

  const bool is_readable = ReadsAgain(*item, state);
  if (is_readable || (state.error && !item->is_cold())) {
    has_changed_ = has_changed_ || !is_readable || item->lacks_value();
    if (!is_readable) {
      Report(/*error=*/false, "has repaired a value from memory", key, state);
      tier.Unplace(key.first, *item);
    }
    if (item->is_cold()) tier.SetUnreadable(key.first, *item, false);
    tier.Settle(key, /*is_hopeless=*/false);
    return false;
  }
  if (!state.error || !storage::IsDiskFault(*state.error)) return true;

  const auto has_refused = [&](raft::NodeId peer) {
    return state.answered.contains(peer) && state.answered[peer];
  };
  const bool is_hopeless = std::ranges::all_of(peers_, has_refused);
  if (!is_hopeless) {
    Ask(key, *item, state);
    if (state.questions <= peers_.size() || now_ms < state.asked_since_ms + kLastingMs) return true;
  }
  // For a cache, a miss is better than a wait.
  const bool lasts = item->lacks_value() || state.error->code == storage::Code::kCorrupt ||
                     now_ms >= state.since_ms + kLastingMs ||
                     partition_.eviction().policy().MayEvict(*item);
  if (!lasts) return true;
  GiveUp(key, *item, state);
  tier.Settle(key, is_hopeless);
  return false;
}

// Returns true once the record has been read.
bool ValueRepair::ReadsAgain(const storage::ItemHead& item, Case& state) {
  if (!state.check && state_.slow_ms() >= state.check_due_ms)
    state.check = partition_.keyspace().tier().Check(item);
  if (!state.check || !state.check->has_arrived) return false;
  const storage::ValueHandle check = std::move(state.check);
  if (check->value) return true;
  state.error = check->value.error();
  state.check_due_ms =
      state.error->code == storage::Code::kCorrupt ? UINT64_MAX : state_.slow_ms() + kTryAgainMs;
  return false;
}

// It asks one peer at a time, because an answer may be large.
void ValueRepair::Ask(const storage::KeyName& key, const storage::ItemHead& item, Case& state) {
  constexpr size_t kBytesPerMs = 16 << 10;
  const uint64_t now_ms = state_.slow_ms();
  const std::optional<raft::Position> position = PositionOfKeys(partition_);
  if (now_ms < state.ask_due_ms || asked_bytes_ > kAskedBytesMax || !position ||
      answers_.contains(key))
    return;
  if (state.questions == 0) state.asked_since_ms = now_ms;
  const raft::NodeId peer = peers_[state.questions % peers_.size()];
  if (state.questions == 0 || state.watch->dirty ||
      state.slot_epoch != state_.slot_record().epoch) {
    state.watch->abandoned = true;
    state.watch = std::make_shared<WatchState>();
    state.watched_from = position->index;
    state.slot_epoch = state_.slot_record().epoch;
    partition_.watches().list().Add(key.first, key.second, state.watch);
  }
  ++state.questions;
  asked_bytes_ += AnswerBytesOf(item);
  state.ask_due_ms = now_ms + kTryAgainMs + item.full_bytes() / kBytesPerMs;
  send_(peer, {.kind = TierMessage::kKeyWanted,
               .database = static_cast<uint16_t>(key.first),
               .key = key.second,
               .index = position->index});
}

void ValueRepair::GiveUp(const storage::KeyName& key, storage::ItemHead& item, const Case& state) {
  const bool is_new = !item.location().is_unreadable;
  has_changed_ = has_changed_ || is_new;
  partition_.keyspace().tier().SetUnreadable(key.first, item, true);
  if (!state_.paused() && !state_.locked().Covers(key.second) &&
      partition_.execution().EvictUnreadable(key.first, key.second))
    return Report(/*error=*/false, "has evicted an unreadable value", key, state);
  if (is_new) Report(/*error=*/true, "has lost a value", key, state);
}

void ValueRepair::OnAnswer(raft::NodeId node, TierMessage answer) {
  const auto found = cases_.find({answer.database, answer.key});
  if (found == cases_.end()) return;
  Case& state = found->second;
  if (answer.index < state.watched_from) return;
  if (answer.kind != TierMessage::kKey) {
    if (!state.answered.contains(node)) state.ask_due_ms = 0;
    state.answered[node] = answer.kind == TierMessage::kKeyUnreadable;
    return;
  }
  helpful_ = node;
  state.answered[node] = false;
  answers_[found->first] = std::move(answer);
  TakeAnswers();
}

void ValueRepair::TakeAnswers() {
  if (answers_.empty()) return;
  const std::optional<raft::Position> position = PositionOfKeys(partition_);
  if (!position) return;
  std::erase_if(answers_, [&](const auto& each) {
    const auto& [key, answer] = each;
    Case& state = cases_.at(key);
    if (position->index < answer.index) return state_.slow_ms() > state.ask_due_ms + kLastingMs;
    if (Take(key, answer, *position)) {
      Report(/*error=*/false, "has repaired a value from a peer", key, state);
      has_changed_ = true;
    }
    return true;
  });
}

// Entries of one term come from one leader, so both logs are equal up to the answer. Raft paper
// §5.3.
bool ValueRepair::Take(const storage::KeyName& key, const TierMessage& answer,
                       const raft::Position& position) {
  storage::Keyspace& keyspace = partition_.keyspace();
  const Case& state = cases_.at(key);
  const storage::ItemHead* item = Find(key);
  // Watches do not see the changes of keys that are moving in.
  const bool is_unchanged =
      position.index == answer.index || (!state.watch->dirty && !keyspace.IsForeign(key.second) &&
                                         state.slot_epoch == state_.slot_record().epoch);
  if (item == nullptr || !item->is_cold() || answer.term != position.term || !is_unchanged)
    return false;
  storage::Result<storage::ItemPtr> fresh;
  if (!answer.value.empty()) {
    const size_t bytes = std::max(item->full_bytes(), 2 * answer.value.size());
    if (!base::MayAllocate(partition_.options().memory, base::MemoryUse::kReplica, bytes))
      return false;
    fresh = storage::DecodeValue(key.second, answer.value, keyspace.hash_seed());
  }
  if (!fresh) return false;
  keyspace.tier().Restore(key, std::move(*fresh));
  return true;
}

// A missing file has thousands of keys, so after a burst there is one line a second.
void ValueRepair::Report(bool error, std::string_view event, const storage::KeyName& key,
                         const Case& state) {
  constexpr uint64_t kLineMs = 1000;
  constexpr uint64_t kBurstLines = 100;
  const uint64_t now_ms = state_.slow_ms();
  if (reports_end_ms_ > now_ms + kBurstLines * kLineMs) return;
  reports_end_ms_ = std::max(reports_end_ms_, now_ms) + kLineMs;
  std::string line = std::string(event) + " db=" + std::to_string(key.first) + " key=";
  resp::AppendQuoted(std::string_view(key.second).substr(0, 200), line);
  if (state.error) line += ": " + state.error->what;
  status_.owner().Report(status_.host(), error, line);
}

}  // namespace server
