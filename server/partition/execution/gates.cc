#include "server/partition/execution/gates.h"

#include <algorithm>
#include <cassert>
#include <utility>

namespace server {

void Gates::OnRead(int /*database*/, const storage::HashedKey& key) {
  newest_read_ = std::max(newest_read_, hazards_.LastWrite(key.hash));
}

void Gates::OnReadAll() { newest_read_ = std::max(newest_read_, hazards_.newest()); }

bool Gates::ReadConfirmed(uint64_t round) const {
  return state_.replica().ReadConfirmed() >= round;
}

uint64_t Gates::JoinRound() {
  if (round_ == 0) round_ = state_.replica().StartRead();
  if (ReadConfirmed(round_)) return 0;
  has_round_gates_ = true;
  return round_;
}

void Gates::AddWaiter(const Gate& gate, uint64_t token) {
  waiters_.push_back({gate, token, state_.monotonic_ms()});
}

void Gates::TakeReady(std::vector<uint64_t>& tokens) {
  while (!waiters_.empty() && IsOpen(waiters_.front().gate)) {
    tokens.push_back(waiters_.front().token);
    waiters_.pop_front();
    held_reply_bytes_ = 0;
  }
}

bool Gates::HasConfirmedRead() const {
  return !waiters_.empty() && waiters_.front().gate.read != 0 && IsOpen(waiters_.front().gate);
}

void Gates::OnCommitted(raft::Index commit) {
  assert(commit >= commit_);
  commit_ = std::min(commit, replaced_above_);
  if (state_.map().partitions() > 1) NoteTime();
}

void Gates::NoteTime() {
  if (!state_.serving() || !state_.replica().IsServing()) return;
  write_times_.Observe(state_.term(), commit_, state_.monotonic_ms());
}

// A write is reported as not executed only once a restart cannot restore its entry. Until then its
// gate must stay closed, because another leader's entry now has that index.
void Gates::OnTruncated(const raft::Core::Truncation& truncation) {
  hazards_.Forget();  // No read runs until the keyspace matches the log again.
  if (truncation.ours_alone) {
    replaced_above_ = std::min(replaced_above_, truncation.last_kept);
  } else {
    Fail(truncation.last_kept, GateFailure::kUnknown);
  }
}

void Gates::OnLogDropped() {
  hazards_.Forget();
  Fail(commit_, GateFailure::kUnknown);
}

// A round of an earlier term must not confirm a read: another leader may have written since.
void Gates::OnRoleChanged() {
  const raft::Term term = state_.IsLeader() ? state_.term() : 0;
  if (term != round_term_) {
    round_ = 0;
    if (std::exchange(has_round_gates_, false)) {
      Fail(raft::kIndexMax, GateFailure::kNotExecuted);
    }
  }
  round_term_ = term;
}

bool Gates::FailReplaced() {
  const raft::Index above = std::exchange(replaced_above_, raft::kIndexMax);
  if (above == raft::kIndexMax) return false;
  Fail(above, GateFailure::kNotExecuted);
  return true;
}

void Gates::FailUndecided() {
  if (waiters_.empty()) return;
  const uint64_t waited_ms = state_.monotonic_ms() - waiters_.front().since_ms;
  if (waited_ms < static_cast<uint64_t>(state_.options().unknown_after_ms)) return;
  Fail(commit_, GateFailure::kUnknown);
}

void Gates::Fail(raft::Index above, GateFailure failure) {
  std::erase_if(waiters_, [&](const Waiter& waiter) { return waiter.gate.FailsAbove(above); });
  owner_.OnGatesFailed(above, failure);
  if (!waiters_.empty()) owner_.OnGatesOpened();  // Failed waiters may have hidden open gates.
}

}  // namespace server
