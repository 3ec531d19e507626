// The leader: replication (Raft paper §5.3), commitment (§5.4.2), membership (§6, thesis §4),
// leases and reads (thesis §6.4), transfer (thesis §3.10).
#include <cassert>

#include "raft/core/core.h"
#include "raft/core/quorum.h"

namespace raft {

void Core::TickLeader() {
  // Send heartbeats up to an eighth of the interval early, so that groups share a frame.
  const uint64_t early_ms = options_.heartbeat_interval_ms / 8;
  if (!followers_.empty() && now_ms_ + early_ms >= next_heartbeat_ms_) {
    next_heartbeat_ms_ = now_ms_ + options_.heartbeat_interval_ms;
    rounds_.Open();
    transfer_asked_ = false;  // The first TimeoutNow may have been lost.
    MaybeTimeoutNow();
  }
  if (AreSparesOverdue(now_ms_)) appends_due_ = true;
  if (transferring() && now_ms_ >= transfer_deadline_ms_) {
    EndTransfer();
    // A TimeoutNow that was sent may still arrive, so this term can never have a lease again. Start
    // a new term, in which that message is stale.
    if (timeout_now_sent_ && MayCampaign()) {
      BecomeFollower(term_);
      return Campaign(/*forced=*/true);
    }
  }

  // An early check only moves the deadline. Otherwise it would often fall between a heartbeat and
  // its reply, which would then miss the fast path.
  if (attentive_ms_ + early_ms >= quorum_until_ms_ && !IsSoleVoter()) CheckQuorum();
}

// A leader that cannot reach a majority steps down, so that its clients can find the new one.
void Core::CheckQuorum() {
  const uint64_t heard_ms = QuorumValue(configuration(), [&](NodeId id) -> uint64_t {
    if (id == options_.id) return attentive_ms_;
    const Progress* follower = Find(id);
    return follower == nullptr || IsStalled(*follower) ? 0 : follower->heard_ms;
  });
  quorum_until_ms_ = std::max(heard_ms, leader_since_ms_) + options_.election_timeout_ms;
  if (attentive_ms_ < quorum_until_ms_) return;
  BecomeFollower(term_);
  // Let other members campaign first. Our log may be the longest, so we could win again over a path
  // that drops only large packets.
  election_deadline_ms_ += options_.election_timeout_ms;
}

bool Core::CanPropose() const {
  // The window cannot shrink while our own disk is behind, though others may have committed all.
  const bool within_limits =
      uncommitted_bytes_ < options_.uncommitted_bytes_max &&
      log_.window_bytes() < options_.uncommitted_bytes_max + options_.window_bytes_max;
  return role_ == Role::kLeader && !is_handing_over() && within_limits;
}

std::optional<Index> Core::Propose(EntryKind kind, Payload payload) {
  assert(kind != EntryKind::kConfiguration);  // ProposeConfiguration knows the rules for those.
  // CanPropose is checked before a command runs. Afterwards, only lost or transferred leadership
  // may refuse it.
  if (role_ != Role::kLeader || (transferring() && timeout_now_sent_)) return std::nullopt;
  AppendOwn(kind, std::move(payload));
  return log_.last().index;
}

void Core::AppendOwn(EntryKind kind, Payload payload) {
  const size_t bytes = payload ? payload->size() : 0;
  uncommitted_bytes_ += bytes;
  spares_.new_bytes += bytes;
  log_.Append({term_, log_.last().index + 1, kind, std::move(payload)});
  appends_due_ = !followers_.empty();
}

bool Core::ConfigurationChanging() const {
  return history_.current_index() > commit_ || configuration().joint();
}

bool Core::ProposeConfiguration(const Configuration& target) {
  if (!OwnTermCommitted() || transferring() || ConfigurationChanging()) return false;
  if (target.joint() || !IsSound(target)) return false;
  AppendConfiguration(StepTowards(configuration(), target));
  return true;
}

void Core::AppendConfiguration(const Configuration& next) {
  AppendOwn(EntryKind::kConfiguration,
            std::make_shared<const std::string>(EncodeConfiguration(next)));
  history_.Append(log_.last().index, next);
  ConfigurationChanged();
  appends_due_ = !followers_.empty();
}

// Updates `followers_` to match the configuration. Remaining members keep their progress.
void Core::ConfigurationChanged() {
  const Configuration& now = configuration();
  std::erase_if(followers_, [&](const Progress& p) { return !now.IsMember(p.id); });
  for (const auto* list : {&now.voters, &now.outgoing, &now.learners}) {
    for (const NodeId id : *list) {
      if (id == options_.id || Find(id) != nullptr) continue;
      const Inflights::Limits limits{options_.inflight_messages_max, options_.inflight_bytes_max};
      followers_.insert(LowerBound(id), Progress(id, log_.last().index + 1, limits));
    }
  }
  spares_ = {};
  for (Progress& follower : followers_) follower.is_spare = false;
  // New voters form a different majority, so recompute the lease.
  confirmed_sent_ms_ = 0;
  leader_since_ms_ = attentive_ms_;
  quorum_until_ms_ = 0;
  UpdateConfirmed();
  if (transferring() && !now.IsVoter(transfer_to_)) EndTransfer();
}

std::vector<Progress>::iterator Core::LowerBound(NodeId id) {
  return std::lower_bound(
      followers_.begin(), followers_.end(), id,
      [](const Progress& follower, NodeId wanted) { return follower.id < wanted; });
}

Progress* Core::Find(NodeId id) {
  const auto it = LowerBound(id);
  return it != followers_.end() && it->id == id ? &*it : nullptr;
}

bool Core::IsActive(NodeId node) const {
  if (role_ != Role::kLeader) return false;
  if (node == options_.id) return true;
  const Progress* follower = Find(node);
  return follower != nullptr && follower->heard_ms != 0 &&
         attentive_ms_ - follower->heard_ms < options_.election_timeout_ms;
}

bool Core::IsCaughtUp(NodeId node, Index entries_max) const {
  if (!IsActive(node)) return false;
  const Progress* follower = Find(node);
  return follower == nullptr || IsWithin(*follower, entries_max);
}

// A few large entries may be more than the log keeps. The follower then needs a snapshot.
bool Core::IsWithin(const Progress& follower, Index entries_max) const {
  return follower.state == Progress::State::kReplicate && LagOf(follower) <= entries_max &&
         log_.TermAt(follower.next - 1).has_value();
}

// Commits only by counting copies of an entry of this term; older ones follow. Raft paper figure 8.
void Core::MaybeCommit() {
  const Index stored = QuorumValue(configuration(), [&](NodeId id) -> uint64_t {
    if (id == options_.id) return log_.stored();
    const Progress* follower = Find(id);
    return follower == nullptr ? 0 : follower->match;
  });
  if (stored <= commit_ || log_.TermAt(stored) != term_) return;

  for (Index index = std::max(commit_ + 1, first_own_); index <= stored; ++index) {
    uncommitted_bytes_ -= log_.Find(index)->payload_bytes();
  }
  CommitTo(stored);
  AfterConfigurationCommit();
}

void Core::AfterConfigurationCommit() {
  if (history_.current_index() > commit_) return;
  if (configuration().joint()) return AppendConfiguration(LeaveJoint(configuration()));
  if (configuration().IsVoter(options_.id)) return;

  // This change removed us. Announce its commit and step down, so that the others elect a leader.
  rounds_.Open();
  SendHeartbeats();
  BecomeFollower(term_);
}

void Core::TransferLeadership(NodeId to) {
  if (role_ != Role::kLeader || to == options_.id || !configuration().IsVoter(to)) return;
  if (transfer_to_ == to) return;
  transfer_to_ = to;
  transfer_deadline_ms_ = now_ms_ + options_.election_timeout_ms;
  transfer_asked_ = false;
  pending_.role_changed = true;  // From here on there is no lease and no proposal.
  appends_due_ = appends_due_ || holds_appends();
  MaybeTimeoutNow();
}

void Core::MaybeTimeoutNow() {
  if (!transferring() || transfer_asked_) return;
  const Progress* target = Find(transfer_to_);
  if (target == nullptr || target->match != log_.last().index) return;
  transfer_asked_ = true;
  timeout_now_sent_ = true;
  Send(transfer_to_, TimeoutNow{.term = term_});
}

void Core::EndTransfer() {
  if (!transferring()) return;
  transfer_to_ = kNobody;
  pending_.role_changed = true;
}

uint64_t Core::StartRead() {
  if (role_ != Role::kLeader) return UINT64_MAX;  // Never confirmed.
  return rounds_.Open();
}

uint64_t Core::ReadConfirmed() const {
  if (!OwnTermCommitted()) return 0;  // The commit index may still be stale. Raft thesis §6.4.
  return IsSoleVoter() ? rounds_.current() : confirmed_round_;
}

bool Core::HasReadLease(uint64_t now_ms) const {
  if (!OwnTermCommitted() || is_handing_over()) return false;
  if (IsSoleVoter()) return true;
  return confirmed_sent_ms_ != 0 && now_ms < confirmed_sent_ms_ + ReadLeaseMs();
}

void Core::UpdateConfirmed() {
  confirmed_round_ = QuorumValue(configuration(), [&](NodeId id) -> uint64_t {
    if (id == options_.id) return rounds_.last_sent();
    const Progress* follower = Find(id);
    return follower == nullptr ? 0 : follower->confirmed_round;
  });
  if (const auto sent = rounds_.SentAt(confirmed_round_)) confirmed_sent_ms_ = sent->at_ms;
}

bool Core::Confirm(Progress& follower, uint64_t round) {
  if (round > rounds_.last_sent()) return false;  // That round was never sent.
  if (round <= follower.confirmed_round) {
    follower.heard_ms = attentive_ms_;
    return true;
  }
  // A reply slower than the election timeout does not count: the link is too slow to lead over.
  const std::optional<Rounds::Sent> sent = rounds_.SentAt(round);
  if (sent && attentive_ms_ - sent->attentive_ms < options_.election_timeout_ms) {
    follower.heard_ms = attentive_ms_;
  }
  follower.confirmed_round = round;
  UpdateConfirmed();
  return true;
}

// Stall time accumulates only while the follower answers new rounds promptly. A follower that
// answers many at once was busy, not cut off.
void Core::WatchStall(Progress& follower) {
  const uint64_t since_ms = attentive_ms_ - follower.round_heard_ms;
  follower.round_heard_ms = attentive_ms_;
  // Compare with the entries sent. A window that is full because of a slow disk is not a stall.
  const bool probes = follower.state == Progress::State::kProbe;
  const Index sent = probes ? std::min(follower.next, log_.last().index) : follower.next - 1;
  const bool lacks_nothing = follower.received >= sent;
  if (lacks_nothing || follower.state == Progress::State::kSnapshot) {
    follower.stalled_ms = 0;
  } else {
    follower.stalled_ms += std::min(since_ms, 2 * options_.heartbeat_interval_ms);
  }
}

bool Core::IsStalled(const Progress& follower) const {
  const uint64_t least_ms =
      options_.stall_timeout_ms != 0 ? options_.stall_timeout_ms : 4 * options_.election_timeout_ms;
  const size_t bytes = std::max(follower.probe_bytes, follower.inflights.bytes());
  return follower.stalled_ms >= least_ms + 1000 * (bytes >> 20);
}

void Core::ClearStall(NodeId follower) {
  if (Progress* progress = Find(follower)) progress->stalled_ms = 0;
}

std::vector<Core::Envelope> Core::KeepAlives() const {
  std::vector<Envelope> all;
  for (const Progress& follower : followers_)
    all.push_back({follower.id, Heartbeat{.term = term_}, false});
  if (role_ == Role::kFollower && leader_ != kNobody)
    all.push_back({leader_, HeartbeatReply{.term = term_}, false});
  return all;
}

void Core::SendHeartbeats() {
  rounds_.MarkSent(now_ms_, attentive_ms_);
  for (Progress& follower : followers_) {
    follower.told_commit = std::min(follower.match, commit_);
    Send(follower.id,
         Heartbeat{.term = term_, .commit = follower.told_commit, .round = rounds_.last_sent()});
  }
}

void Core::SendAppends(Progress& follower) {
  while (!follower.Paused()) {
    const bool probing = follower.state == Progress::State::kProbe;
    if (!probing && follower.next > log_.last().index) return;

    const std::optional<Term> prev_term = log_.TermAt(follower.next - 1);
    follower.told_commit = commit_;
    Append append{.term = term_,
                  .prev = {prev_term.value_or(0), follower.next - 1},
                  .commit = commit_,
                  .round = rounds_.last_sent(),
                  .entries = {},
                  .replicated = replicated()};
    if (!prev_term || !log_.Read(follower.next, options_.append_bytes_max, append.entries)) {
      follower.BecomeSnapshot();
      pending_.snapshots_needed.push_back(follower.id);
      // A heartbeat's commit index ends at the follower's log. This tells it how far behind it is.
      append.prev = log_.last();
      append.entries.clear();
      Send(follower.id, std::move(append));
      return;
    }
    size_t bytes = 0;
    for (const Entry& entry : append.entries) bytes += entry.payload_bytes();
    if (probing) {
      follower.probe_sent = true;
      follower.probe_bytes = bytes;
    } else {
      follower.next = append.entries.back().index + 1;
      follower.inflights.Add(append.entries.back().index, bytes);
    }
    Send(follower.id, std::move(append));
  }
}

bool Core::On(NodeId from, const AppendReply& reply) {
  Progress* follower = role_ == Role::kLeader ? Find(from) : nullptr;
  if (follower == nullptr || reply.term != term_) return false;
  if (reply.match > log_.last().index || !Confirm(*follower, reply.round)) return false;
  if (reply.rejected) {
    OnRejected(*follower, reply);
    return true;
  }

  const bool advanced = follower->Acknowledge(reply.match);
  if (advanced) follower->stalled_ms = 0;
  follower->moved = follower->moved || advanced;
  switch (follower->state) {
    case Progress::State::kProbe:
      // Only a reply to the probe counts. A delayed reply adds no information.
      if (reply.match + 1 >= follower->next || advanced) follower->BecomeReplicate();
      break;
    case Progress::State::kSnapshot:
      if (advanced && log_.TermAt(reply.match)) follower->BecomeProbe(reply.match + 1);
      break;
    case Progress::State::kReplicate:
      break;
  }
  appends_due_ = appends_due_ || follower->next <= log_.last().index;
  if (advanced) ChooseSpares();
  if (advanced) MaybeCommit();
  if (role_ == Role::kLeader) MaybeTimeoutNow();
  return true;
}

void Core::OnRejected(Progress& follower, const AppendReply& reply) {
  if (follower.state == Progress::State::kSnapshot || reply.prev <= follower.match) return;
  if (follower.state == Progress::State::kProbe && reply.prev != follower.next - 1) return;
  if (reply.prev > log_.last().index) return;

  // Both sides skip whole terms in which the logs cannot be equal. Raft paper §5.3, last part.
  const Position equal =
      log_.LastNotAbove(reply.hint.term, std::min(reply.hint.index, reply.prev - 1));
  follower.BecomeProbe(std::max(equal.index, follower.match) + 1);
  follower.stalled_ms = 0;
  appends_due_ = true;
}

bool Core::On(NodeId from, const HeartbeatReply& reply) {
  Progress* follower = role_ == Role::kLeader ? Find(from) : nullptr;
  if (follower == nullptr || reply.term != term_) return false;
  const bool new_round = reply.round > follower->confirmed_round;
  if (!Confirm(*follower, reply.round)) return false;
  // A keep-alive has no round, and says nothing about the log.
  if (reply.round != 0 && std::exchange(follower->received, reply.last) != reply.last)
    follower->stalled_ms = 0;
  if (new_round) WatchStall(*follower);

  if (follower->state == Progress::State::kProbe) {
    follower->probe_sent = false;  // The probe or its answer may have been lost.
    appends_due_ = true;
  } else if (follower->state == Progress::State::kReplicate && !follower->moved &&
             follower->match < log_.last().index) {
    // The follower answers but makes no progress. Appends may have been lost, so probe its log.
    if (const auto prev_term = log_.TermAt(follower->next - 1)) {
      Send(from, Append{.term = term_,
                        .prev = {*prev_term, follower->next - 1},
                        .commit = commit_,
                        .round = rounds_.last_sent(),
                        .entries = {}});
    } else {
      follower->BecomeProbe(follower->match + 1);
      appends_due_ = true;
    }
  }
  follower->moved = false;
  return true;
}

bool Core::On(NodeId from, const SnapshotReply& reply) {
  return role_ == Role::kLeader && reply.term == term_ && Find(from) != nullptr;
}

bool Core::On(NodeId from, const SnapshotRequest& request) {
  return role_ == Role::kLeader && request.term == term_ && Find(from) != nullptr;
}

void Core::SnapshotSent(NodeId node, bool ok) {
  Progress* follower = role_ == Role::kLeader ? Find(node) : nullptr;
  if (follower == nullptr || follower->state != Progress::State::kSnapshot) return;
  // A rejected probe will reveal the follower's log position. After a failure, the probe waits for
  // the next heartbeat reply, so that a follower that cannot accept snapshots costs little.
  follower->BecomeProbe(ok ? log_.last().index + 1 : follower->next);
  follower->probe_sent = !ok;
  appends_due_ = appends_due_ || ok;
}

}  // namespace raft
