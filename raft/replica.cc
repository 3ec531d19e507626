#include "raft/replica.h"

#include <algorithm>
#include <cassert>
#include <variant>

namespace raft {
namespace {

// In bytes. Small entries cost more than their size. Many groups may have a backlog in the same
// event loop iteration, and their acknowledgements wait until it ends.
size_t CostOfEntry(const Entry& entry) { return 512 + entry.payload_bytes(); }

}  // namespace

Replica::Replica(const Core::Options& options, const Restored& restored, Transport& transport,
                 LogStorage& log, StateMachine& machine)
    : core_(options, {restored.hard_state, restored.snapshot, restored.last}, log),
      transport_(transport),
      log_(log),
      machine_(machine),
      executed_(restored.executed),
      executed_command_(restored.executed),
      notified_commit_(restored.snapshot.last.index) {
  assert(restored.executed >= restored.snapshot.last.index);
  assert(restored.executed <= restored.last.index);
}

std::optional<Index> Replica::Propose(EntryKind kind, Payload payload) {
  if (!IsServing() || core_.is_handing_over()) return std::nullopt;
  const std::optional<Index> index = core_.Propose(kind, std::move(payload));
  if (!index) return std::nullopt;
  // The state machine has already executed this entry. Any skipped entries are the core's own,
  // which do not change the state.
  executed_ = *index;
  executed_command_ = *index;
  return index;
}

bool Replica::CanPropose() const { return IsServing() && core_.CanPropose(); }

bool Replica::ProposeConfiguration(const Configuration& target) {
  return core_.ProposeConfiguration(target);
}

void Replica::OnMessage(NodeId from, const Message& message) {
  if (!core_.Step(from, message)) return;
  if (const auto* chunk = std::get_if<SnapshotChunk>(&message)) chunks_.emplace_back(from, *chunk);
  if (const auto* reply = std::get_if<SnapshotReply>(&message)) {
    snapshot_replies_.emplace_back(from, *reply);
  }
}

void Replica::Tick(uint64_t now_ms) { core_.Tick(now_ms); }

bool Replica::TakeQuietly(uint64_t now_ms, NodeId from, const Message& message) {
  if (hard_states_in_flight_ > 0) return false;  // The term must be durable first.
  if (const auto* heartbeat = std::get_if<Heartbeat>(&message)) {
    const std::optional<HeartbeatReply> answer = core_.AnswerQuietly(now_ms, from, *heartbeat);
    if (answer) transport_.Send(from, *answer);
    return answer.has_value();
  }
  const auto* reply = std::get_if<HeartbeatReply>(&message);
  return reply != nullptr && core_.TakeQuietly(now_ms, from, *reply);
}

bool Replica::BeatQuietly(uint64_t now_ms) {
  if (hard_states_in_flight_ > 0 || !core_.BeatQuietly(now_ms, alive_)) return false;
  for (Core::Envelope& envelope : alive_) transport_.Send(envelope.to, std::move(envelope.message));
  return true;
}

// Only now does a leader count its own copy, and only now are promises sent. Raft thesis §3.8.
void Replica::OnStored(uint64_t write_id) {
  while (!in_flight_.empty() && in_flight_.front().write_id <= write_id) {
    Stored stored = std::move(in_flight_.front());
    in_flight_.pop_front();
    if (stored.hard_state) --hard_states_in_flight_;
    keep_alives_changed_ = keep_alives_changed_ || stored.hard_state;
    if (stored.last != 0) core_.StoredUpTo(stored.last);
    for (Core::Envelope& promise : stored.promises) {
      // Drop promises from earlier terms.
      const bool current = TermOf(promise.message) == core_.term();
      const bool pre_vote = std::holds_alternative<PreVoteReply>(promise.message) ||
                            std::holds_alternative<PreVoteRequest>(promise.message);
      if (current || pre_vote) transport_.Send(promise.to, std::move(promise.message));
    }
  }
}

void Replica::Flush() {
  HandOver();
  while (core_.HasOutput()) {
    core_.TakeOutput(output_);
    CarryOut();
  }
  // The term has been handed to the log by now, and Execute may take long.
  if (std::exchange(keep_alives_changed_, false)) PublishKeepAlives();
  Execute();
  Notify();
  core_.TrimWindowTo(executed_);
  // These buffers would keep released entries alive.
  output_.entries.clear();
  output_.messages.clear();
  output_.truncation.reset();
  read_.clear();
}

void Replica::CarryOut() {
  if (output_.truncation) Truncated(*output_.truncation);
  Store();
  const auto changes_members = [](const Entry& entry) {
    return entry.kind == EntryKind::kConfiguration;
  };
  if (output_.role_changed || std::ranges::any_of(output_.entries, changes_members))
    keep_alives_changed_ = true;
  if (output_.role_changed) machine_.OnRoleChanged();
  if (output_.forgot) machine_.OnForgot();
  for (const NodeId follower : output_.snapshots_needed) machine_.OnSnapshotNeeded(follower);
}

// Hands the output to the log, under a write id that promises can wait for.
void Replica::Store() {
  const bool stores = output_.hard_state || !output_.entries.empty();
  for (const Entry& entry : output_.entries) arrived_bytes_ += CostOfEntry(entry);
  if (stores) {
    const Index last = output_.entries.empty() ? 0 : output_.entries.back().index;
    if (last != 0) {
      // A write that is still under way may hold entries which these replace.
      const Index kept = output_.entries.front().index - 1;
      for (Stored& earlier : in_flight_) earlier.last = std::min(earlier.last, kept);
    }
    in_flight_.push_back({++last_write_id_, last, output_.hard_state.has_value(), {}});
    if (output_.hard_state) ++hard_states_in_flight_;
  }
  SendMessages();
  // This comes last, because a log without a disk may call OnStored synchronously.
  if (stores) log_.Store(last_write_id_, output_.hard_state, output_.entries);
}

// A leader sends appends in parallel with its own write (Raft thesis §10.2.1). A vote or an
// acknowledgement is a promise, and waits until its data is durable (§3.8). While a term or vote is
// being written, all messages wait, because they all carry that term.
void Replica::SendMessages() {
  for (Core::Envelope& envelope : output_.messages) {
    const bool waits = !in_flight_.empty() && (envelope.promise || hard_states_in_flight_ > 0);
    if (waits) {
      Promise(in_flight_.back().promises, std::move(envelope));
    } else {
      transport_.Send(envelope.to, std::move(envelope.message));
    }
  }
}

// Keep only the newest heartbeat or heartbeat reply for each peer, so that a stuck disk cannot make
// them pile up.
void Replica::Promise(std::vector<Core::Envelope>& promises, Core::Envelope envelope) {
  const bool supersedes = std::holds_alternative<Heartbeat>(envelope.message) ||
                          std::holds_alternative<HeartbeatReply>(envelope.message);
  const auto earlier = std::find_if(promises.begin(), promises.end(), [&](const auto& promise) {
    return promise.to == envelope.to && promise.message.index() == envelope.message.index();
  });
  if (supersedes && earlier != promises.end()) {
    *earlier = std::move(envelope);
  } else {
    promises.push_back(std::move(envelope));
  }
}

void Replica::HandOver() {
  // Move the chunks out first, because the state machine may call SnapshotInstalled.
  auto chunks = std::exchange(chunks_, {});
  for (const auto& [from, chunk] : chunks) {
    if (chunk.term == core_.term()) machine_.OnSnapshotChunk(from, chunk);
  }
  auto replies = std::exchange(snapshot_replies_, {});
  for (const auto& [from, reply] : replies) machine_.OnSnapshotReply(from, reply);
}

void Replica::Truncated(Core::Truncation& truncation) {
  const Index last_kept = truncation.last_kept;
  if (executed_command_ > last_kept) {
    const bool may_take_back =
        !rebuilding_ && executed_ >= complete_at_ && !truncation.entries.empty();
    std::erase_if(truncation.entries, [&](const Entry& each) { return each.index > executed_; });
    incomplete_ = may_take_back && machine_.TakeBack(truncation.entries);
    rebuilding_ = !incomplete_;
    if (rebuilding_) core_.SetMayLead(false);
    replaced_by_ = last_write_id_ + 1;  // The write id that this output will get.
    machine_.OnTruncated(truncation);
  }
  executed_ = std::min(executed_, last_kept);
  executed_command_ = std::min(executed_command_, last_kept);
}

// A leader executes its whole log before it serves, committed or not, because its proposals build
// on it. A follower executes only committed entries.
void Replica::Execute() {
  constexpr size_t kBytesPerFlush = 256 << 10;
  constexpr size_t kBytesPerFlushMax = 2 << 20;
  constexpr size_t kBytesPerRead = 32 << 10;
  const bool leads = core_.role() == Role::kLeader;
  // A follower acknowledges entries before it applies them. Once it is far behind, it tries to
  // keep pace with those that arrive.
  const size_t arrived_bytes = std::exchange(arrived_bytes_, 0);
  const bool keeps_pace = applies_from_disk() || core_.log().window_bytes() > 2 * kBytesPerFlushMax;
  const size_t bytes_min = keeps_pace ? std::min(arrived_bytes, kBytesPerFlushMax) : 0;
  size_t done_bytes = 0;
  size_t next_read = 0;
  read_.clear();
  more_to_apply_ = postponed_ = false;
  while (!rebuilding_ && !postponed_) {
    const Index limit = leads ? core_.last().index : core_.commit();
    if (executed_ >= limit) return;
    postponed_ = machine_.IsPaused();
    if (postponed_) return;
    // Yield, so that heartbeats and other work do not wait for the whole backlog.
    more_to_apply_ =
        done_bytes > bytes_min && (done_bytes >= kBytesPerFlush || machine_.ShouldYield());
    if (more_to_apply_) return;
    if (const Entry* entry = core_.log().Find(executed_ + 1)) {
      done_bytes += ExecuteOne(*entry);
      continue;
    }
    if (next_read == read_.size()) {
      read_.clear();
      next_read = 0;
      if (!core_.log().Read(executed_ + 1, kBytesPerRead, read_) || read_.empty())
        return machine_.OnEntryGone(executed_ + 1);
    }
    done_bytes += ExecuteOne(read_[next_read++]);
  }
}

// Returns the approximate cost in bytes.
size_t Replica::ExecuteOne(const Entry& entry) {
  assert(entry.index == executed_ + 1);  // In order, none twice.
  postponed_ = entry.kind == EntryKind::kCommands && !machine_.HasRoomFor(entry);
  if (postponed_) return 0;
  executed_ = entry.index;
  if (entry.kind == EntryKind::kCommands) {
    executed_command_ = entry.index;
    machine_.Apply(entry);
  }
  return CostOfEntry(entry) + machine_.TakeExtraCost();
}

void Replica::Notify() {
  if (replaced_by_ && (in_flight_.empty() || in_flight_.front().write_id > *replaced_by_)) {
    replaced_by_.reset();
    machine_.OnReplacedStored();
  }
  if (core_.commit() == notified_commit_) return;
  notified_commit_ = core_.commit();
  machine_.OnCommitted(notified_commit_);
}

bool Replica::IsServing() const {
  return core_.OwnTermCommitted() && executed_ >= core_.first_own() && !rebuilding_ && !incomplete_;
}

bool Replica::HasReadLease(uint64_t now_ms) const { return core_.HasReadLease(now_ms); }
uint64_t Replica::StartRead() { return core_.StartRead(); }
uint64_t Replica::ReadConfirmed() const { return core_.ReadConfirmed(); }

void Replica::PublishKeepAlives() {
  // The term must be durable first.
  transport_.SetKeepAlives(hard_states_in_flight_ > 0 ? std::vector<Core::Envelope>()
                                                      : core_.KeepAlives());
}

void Replica::TransferLeadership(NodeId to) { core_.TransferLeadership(to); }
void Replica::Suspect(NodeId node) { core_.Suspect(node); }
void Replica::SnapshotSent(NodeId follower, bool ok) { core_.SnapshotSent(follower, ok); }

void Replica::TrimWindow(Index up_to, size_t bytes_max) {
  core_.TrimWindow(rebuilding_ ? up_to : std::min(up_to, executed_), bytes_max);
}

bool Replica::WantsSnapshot(const SnapshotInfo& info) const {
  return info.last.index > core_.commit();
}

void Replica::SnapshotInstalled(const SnapshotInfo& info) {
  // If the log advanced past the snapshot during installation, Execute reapplies the later entries.
  if (core_.SnapshotInstalled(info)) {
    for (Stored& earlier : in_flight_) earlier.last = 0;
    log_.ResetTo(info);
    executed_command_ = 0;
  }
  executed_ = info.last.index;
  // If the log was kept, replies may still wait for later entries.
  executed_command_ = std::max(executed_command_, info.last.index);
  complete_at_ = 0;
  rebuilding_ = incomplete_ = false;
  core_.SetMayLead(true);
}

bool Replica::MayCompleteBy() const {
  return incomplete_ && core_.role() == Role::kLeader && !core_.is_handing_over() &&
         executed_ == core_.last().index;
}

void Replica::CompleteBy(Payload payload) {
  assert(MayCompleteBy());
  const std::optional<Index> index = core_.Propose(EntryKind::kCommands, std::move(payload));
  assert(index);
  executed_ = executed_command_ = *index;
  incomplete_ = false;
}

void Replica::Unload() {
  rebuilding_ = true;
  incomplete_ = false;
  core_.StepDown();
}

std::optional<Index> Replica::ProposeUnloaded(Payload payload) {
  assert(rebuilding_);
  if (!core_.OwnTermCommitted() || !core_.CanPropose()) return std::nullopt;
  const std::optional<Index> index = core_.Propose(EntryKind::kCommands, std::move(payload));
  if (index) executed_command_ = *index;  // Its reply must learn of a truncation.
  return index;
}

void Replica::Rebuilt(Index executed, Index complete_at) {
  if (!rebuilding()) return;  // A snapshot came in the meantime.
  // A leader would serve before it has applied what it proposed while it was unloaded.
  if (core_.role() == Role::kLeader) core_.StepDown();
  complete_at_ = complete_at;
  assert(executed <= core_.commit());
  executed_ = executed;  // executed_command_ stays: replies may still wait for entries above.
  rebuilding_ = incomplete_ = false;
  core_.SetMayLead(true);
}

}  // namespace raft
