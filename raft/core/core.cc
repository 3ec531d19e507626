#include "raft/core/core.h"

#include <cassert>

#include "base/random.h"

namespace raft {

void Core::Output::Clear() {
  hard_state.reset();
  truncation.reset();
  entries.clear();
  messages.clear();
  snapshots_needed.clear();
  role_changed = false;
  forgot = false;
}

Core::Core(const Options& options, const Restored& restored, const LogReader& log)
    : options_(options),
      log_(log, restored.snapshot.last, restored.last),
      history_(restored.snapshot.last.index, restored.snapshot.configuration),
      term_(restored.hard_state.term),
      voted_for_(restored.hard_state.voted_for),
      commit_(restored.snapshot.last.index),
      random_(options.seed * 0x9E3779B97F4A7C15u + options.id + 1) {
  assert(options.id != kNobody);
  assert(term_ >= restored.last.term);  // The term is stored before or with its first entry.
  RestoreConfigurations(log);
  // Before the crash we may have acknowledged a leader whose lease still runs.
  if (term_ > 0) no_vote_until_ms_ = UINT64_MAX;
}

void Core::RestoreConfigurations(const LogReader& log) {
  constexpr size_t kReadBytes = 1 << 20;
  Index next = log_.last().index == commit_ ? kIndexMax : commit_ + 1;
  while (next <= log_.last().index) {
    const std::vector<Entry> entries = log.Read(next, kReadBytes);
    if (entries.empty()) return;  // The owner has already validated the log.
    for (const Entry& entry : entries) {
      if (entry.index > log_.last().index) return;
      if (entry.kind == EntryKind::kConfiguration && entry.payload) {
        if (auto read = DecodeConfiguration(*entry.payload)) {
          history_.Append(entry.index, std::move(*read));
        }
      }
    }
    next = entries.back().index + 1;
  }
}

void Core::Start() {
  started_ = true;
  if (no_vote_until_ms_ != 0) no_vote_until_ms_ = now_ms_ + options_.election_timeout_ms;
  SetElectionTimer();
  const bool first_of_all = options_.campaigns_first && term_ == 0 && log_.last().index == 0;
  // A sole voter need not wait, because no other member can lead.
  if (IsSoleVoter() || first_of_all) election_deadline_ms_ = attentive_ms_;
}

void Core::Tick(uint64_t now_ms) {
  PassTime(now_ms);
  if (!started_) Start();
  if (role_ == Role::kLeader) return TickLeader();
  if (attentive_ms_ >= election_deadline_ms_ && MayCampaign()) StartPreVote();
  if (!votes_.empty() && now_ms_ >= next_request_ms_) RequestVotes();
}

void Core::PassTime(uint64_t now_ms) {
  assert(now_ms >= now_ms_);
  if (!deaf_) attentive_ms_ += std::min(now_ms - now_ms_, AttentiveStepMaxMs());
  now_ms_ = now_ms;
}

// Idle groups are ticked once per heartbeat interval, so up to two intervals are not a pause.
uint64_t Core::AttentiveStepMaxMs() const {
  const uint64_t beat_ms = options_.heartbeat_interval_ms;
  return std::max(beat_ms, std::min(2 * beat_ms, options_.election_timeout_ms / 4));
}

bool Core::WantsTick(uint64_t now_ms) const {
  if (!started_) return true;
  if (role_ == Role::kLeader) return transferring() || AreSparesOverdue(now_ms);
  if (!votes_.empty()) return true;
  const uint64_t passed_ms = std::min(now_ms - now_ms_, AttentiveStepMaxMs());
  return attentive_ms_ + passed_ms >= election_deadline_ms_ && MayCampaign();
}

bool Core::Step(NodeId from, const Message& message) {
  if (from == kNobody || from == options_.id) return false;
  if (TermOf(message) > kTermMax || IsDisruptive(message)) return false;
  // Ignore replies from a removed member: its higher term must not depose the group's leader.
  if (role_ == Role::kLeader && IsReply(message) && !configuration().IsMember(from)) return false;

  // A pre-vote request or grant names a term that has not begun, so it must not advance ours.
  const auto* pre_vote = std::get_if<PreVoteReply>(&message);
  const bool hypothetical =
      std::holds_alternative<PreVoteRequest>(message) || (pre_vote != nullptr && pre_vote->granted);
  if (!hypothetical && TermOf(message) > term_) BecomeFollower(TermOf(message));  // Figure 2.

  const bool taken = std::visit([&](const auto& m) { return On(from, m); }, message);
  CheckInvariants();
  return taken;
}

void Core::StoredUpTo(Index index) {
  if (index <= log_.stored()) return;
  log_.StoredUpTo(index);
  if (role_ == Role::kLeader) WatchOwnDisk();
  if (role_ == Role::kLeader) MaybeCommit();  // A leader counts its own copy only once stored.
}

bool Core::SnapshotInstalled(const SnapshotInfo& info) {
  if (info.last.index <= commit_) return false;  // A late snapshot must not roll state back.
  if (role_ != Role::kFollower) BecomeFollower(term_);

  // Keep the entries after the snapshot: they may have been acknowledged already.
  const bool keeps_log = log_.TermAt(info.last.index) == info.last.term;
  if (keeps_log) {
    log_.MoveBase(info.last);
    CommitTo(info.last.index);
  } else {
    pending_.truncation.reset();  // The snapshot replaced the effects of the truncated entries.
    log_.ResetTo(info.last);
    history_ = ConfigurationHistory(info.last.index, info.configuration);
    commit_ = info.last.index;
  }
  if (leader_ != kNobody) Promise(leader_, AppendReply{.term = term_, .match = info.last.index});
  return !keeps_log;
}

void Core::StepDown() {
  if (role_ != Role::kFollower) BecomeFollower(term_);
  may_lead_ = false;
}

void Core::CommitAll() {
  StepDown();
  CommitTo(log_.last().index);
}

Index Core::replicated() const {
  if (role_ != Role::kLeader) return replicated_;
  Index everywhere = commit_;
  for (const Progress& follower : followers_) everywhere = std::min(everywhere, follower.match);
  return everywhere;
}

void Core::TrimWindowTo(Index executed) {
  const Index done = std::min(executed, commit_);
  // No follower will ask for entries that all of them have.
  if (role_ == Role::kLeader) log_.Release(std::min(done, replicated()));
  log_.ReleaseAbove(options_.window_bytes_max, done);
}

bool Core::HasOutput() const {
  return hard_state_dirty_ || log_.HasUnstored() || appends_due_ || !pending_.messages.empty() ||
         (role_ == Role::kLeader && rounds_.pending()) || pending_.role_changed ||
         pending_.forgot || pending_.truncation.has_value() || !pending_.snapshots_needed.empty();
}

void Core::TakeOutput(Output& output) {
  output.Clear();
  std::swap(output, pending_);

  if (hard_state_dirty_) output.hard_state = HardState{term_, voted_for_};
  hard_state_dirty_ = false;
  log_.TakeUnstored(output.entries);

  if (role_ != Role::kLeader) return;
  std::swap(output, pending_);  // The calls below append to the messages in pending_.
  if (rounds_.pending()) SendHeartbeats();
  if (appends_due_) SendDueAppends();
  std::swap(output, pending_);
}

void Core::Emit(NodeId to, Message message, bool promise) {
  pending_.messages.push_back({to, std::move(message), promise});
}

bool Core::IsSoleVoter() const {
  const Configuration& now = configuration();
  return !now.joint() && now.voters.size() == 1 && now.voters[0] == options_.id;
}

uint64_t Core::Random(uint64_t bound) { return base::NextRandom(random_) % bound; }

void Core::CheckInvariants() const {
  assert(commit_ <= log_.last().index);  // The commit index stays within the log.
  assert(log_.last().term <= term_);     // Entries come from terms that have begun.
  assert(log_.stored() <= log_.last().index);
  assert(role_ != Role::kLeader || leader_ == options_.id);
  assert(role_ != Role::kLeader || voted_for_ == options_.id);
  assert(role_ != Role::kLeader || first_own_ <= log_.last().index);
}

}  // namespace raft
