// The follower's side of log replication. Raft paper §5.3.
#include <cassert>

#include "raft/core/core.h"

namespace raft {
namespace {

// Entries must be contiguous after `prev`. Their terms must not decrease or exceed the leader's.
bool IsWellFormed(const Append& append) {
  Position at = append.prev;
  if (at.index > kIndexMax || at.term > append.term) return false;
  for (const Entry& entry : append.entries) {
    if (entry.index != at.index + 1 || entry.term < at.term || entry.term > append.term)
      return false;
    if (entry.kind == EntryKind::kConfiguration &&
        (!entry.payload || !DecodeConfiguration(*entry.payload))) {
      return false;
    }
    at = {entry.term, entry.index};
  }
  return true;
}

}  // namespace

// Step has adopted any newer term. Returns false if the sender cannot be our leader.
bool Core::AcceptLeader(NodeId from, Term term) {
  if (term < term_) return false;
  if (role_ == Role::kLeader || (leader_ != kNobody && leader_ != from)) return false;
  if (role_ != Role::kFollower) BecomeFollower(term_);
  HeardFrom(from);
  return true;
}

bool Core::On(NodeId from, const Append& append) {
  if (append.term < term_) {
    // Tells a leader of an older term that it has been replaced.
    Send(from, AppendReply{.term = term_, .rejected = true, .prev = append.prev.index});
    return false;
  }
  if (!IsWellFormed(append) || !AcceptLeader(from, append.term)) return false;
  known_commit_ = std::max(known_commit_, append.commit);

  AppendReply reply{.term = term_, .round = append.round};
  if (append.prev.index < commit_) {
    // The append is late or repeated. Our committed entries are in every later leader's log.
    reply.match = commit_;
  } else if (log_.TermAt(append.prev.index) != append.prev.term) {
    reply.rejected = true;
    reply.prev = append.prev.index;
    reply.hint = log_.LastNotAbove(append.prev.term, append.prev.index);
    Send(from, reply);
    return true;
  } else {
    // Only a conflict truncates: a delayed message must not remove entries that a newer one added.
    size_t known = 0;
    while (known < append.entries.size() &&
           log_.TermAt(append.entries[known].index) == append.entries[known].term) {
      ++known;
    }
    if (known < append.entries.size()) Take(append, known);
    reply.match = append.prev.index + append.entries.size();
    CommitTo(std::min(append.commit, reply.match));
    replicated_ = std::min(append.replicated, commit_);
  }
  // Acknowledge only stored entries: the leader counts the acknowledgement as a durable copy.
  Emit(from, reply, /*promise=*/reply.match > log_.stored());
  return true;
}

void Core::Take(const Append& append, size_t first_new) {
  const Index last_kept = append.entries[first_new].index - 1;
  if (last_kept < log_.last().index) TruncateTo(last_kept);
  for (size_t i = first_new; i < append.entries.size(); ++i) {
    const Entry& entry = append.entries[i];
    log_.Append(entry);
    if (entry.kind != EntryKind::kConfiguration) continue;
    history_.Append(entry.index, *DecodeConfiguration(*entry.payload));
  }
}

void Core::TruncateTo(Index last_kept) {
  assert(last_kept >= commit_);  // A committed entry is for ever.
  // In a group of up to three, the new leader was elected by members without these entries, so only
  // we hold them. Check before and after truncating, which may remove a configuration change.
  const auto is_small = [this] {
    const Configuration& members = history_.current();
    return !members.joint() && members.learners.empty() && members.voters.size() <= 3;
  };
  bool ours_alone = is_small();
  std::vector<Entry> entries;
  if (last_kept >= log_.window_start()) log_.Read(last_kept + 1, SIZE_MAX, entries);
  log_.TruncateTo(last_kept);
  history_.TruncateTo(last_kept);
  ours_alone = ours_alone && is_small();
  if (pending_.truncation) {
    last_kept = std::min(last_kept, pending_.truncation->last_kept);
    ours_alone = ours_alone && pending_.truncation->ours_alone;
    const std::vector<Entry>& earlier = pending_.truncation->entries;
    if (earlier.empty()) entries.clear();
    if (!entries.empty()) entries.insert(entries.end(), earlier.begin(), earlier.end());
  }
  pending_.truncation = {last_kept, ours_alone, std::move(entries)};
}

void Core::CommitTo(Index index) {
  if (index <= commit_) return;
  assert(index <= log_.last().index);
  commit_ = index;
  history_.CommitTo(index);
}

bool Core::On(NodeId from, const Heartbeat& heartbeat) {
  if (heartbeat.term < term_) {
    Send(from, AppendReply{.term = term_, .rejected = true});
    return false;
  }
  if (!AcceptLeader(from, heartbeat.term)) return false;
  // A heartbeat's commit index never exceeds what we acknowledged in this term. If our log is
  // shorter, we have lost entries.
  if (heartbeat.commit <= log_.last().index) {
    CommitTo(heartbeat.commit);
  } else {
    pending_.forgot = true;
  }
  Send(from, HeartbeatReply{.term = term_, .round = heartbeat.round, .last = log_.last().index});
  return true;
}

bool Core::On(NodeId from, const SnapshotChunk& chunk) {
  if (chunk.term < term_) {
    Send(from, AppendReply{.term = term_, .rejected = true});
    return false;
  }
  if (!AcceptLeader(from, chunk.term)) return false;
  // The snapshot is already committed here, but our acknowledgement was lost. Repeat it, or the
  // leader, which has nothing older, would resend the snapshot forever.
  if (chunk.sequence == 0 && chunk.info.last.index <= commit_) {
    Promise(from, AppendReply{.term = term_, .match = chunk.info.last.index});
  }
  return true;
}

}  // namespace raft
