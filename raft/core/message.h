// The messages between members of a group. Each has its own struct, so that no field means two
// things. The enclosing frame identifies the group.
#pragma once

#include <variant>
#include <vector>

#include "raft/core/types.h"

namespace raft {

// Bounds on what a peer may claim, so that no arithmetic on it overflows.
inline constexpr Term kTermMax = Term{1} << 62;
inline constexpr Index kIndexMax = Index{1} << 62;

// "Would you vote for me?" Changes nothing at the receiver. Raft thesis §9.6.
struct PreVoteRequest {
  Term term = 0;  // The term that the sender would campaign in: one more than its own.
  Position last = {};
};

struct PreVoteReply {
  Term term = 0;  // The request's term if granted, otherwise the voter's.
  bool granted = false;
};

struct VoteRequest {
  Term term = 0;
  Position last = {};
  bool forced = false;  // The leader itself asked for this election. Raft thesis §3.10.
};

struct VoteReply {
  Term term = 0;
  bool granted = false;
};

struct Append {
  Term term = 0;
  Position prev = {};  // The entry just before `entries`.
  Index commit = 0;
  uint64_t round = 0;  // Echoed in the reply, to prove that this round arrived.
  std::vector<Entry> entries = {};
  Index replicated = 0;  // Every member has stored the log up to here. 0: unknown.
};

struct AppendReply {
  Term term = 0;
  uint64_t round = 0;
  bool rejected = false;
  Index match = 0;     // If accepted: the follower's log matches and is durable up to here.
  Index prev = 0;      // If rejected: prev.index of that Append.
  Position hint = {};  // If rejected: the last position where the logs may match.
};

// Small and separate from Append, so that the transport can batch the heartbeats of many groups.
struct Heartbeat {
  Term term = 0;
  Index commit = 0;  // Never beyond what the receiver is known to have.
  uint64_t round = 0;
};

struct HeartbeatReply {
  Term term = 0;
  uint64_t round = 0;
  // The end of the sender's log, durable or not. Use it only to distinguish lost appends from a
  // slow disk.
  Index last = 0;
};

// Transfers leadership: the receiver campaigns immediately, even though the leader is alive.
struct TimeoutNow {
  Term term = 0;
};

// A chunk of a snapshot. Term and transfer identify the snapshot, so that two are never mixed.
struct SnapshotChunk {
  Term term = 0;
  uint64_t transfer = 0;  // Assigned by the leader. Resending a snapshot takes a new number.
  SnapshotInfo info = {};
  uint64_t hash_seed = 0;
  uint64_t sequence = 0;  // 0, 1, 2, ...
  Payload bytes = {};
  bool done = false;  // The last chunk.
};

struct SnapshotReply {
  Term term = 0;
  uint64_t transfer = 0;  // Echoed from the chunk.
  uint64_t sequence = 0;  // All earlier chunks were accepted.
  bool accepted = false;  // If false, the transfer must restart or stop.
};

// A follower that cannot apply its log repeats this. The owner of the leader's core may answer with
// a snapshot, and hands no leadership to that follower.
struct SnapshotRequest {
  Term term = 0;
  uint64_t free_bytes = 0;  // Only a smaller state would fit into its memory. 0: send none now.
};

using Message = std::variant<PreVoteRequest, PreVoteReply, VoteRequest, VoteReply, Append,
                             AppendReply, Heartbeat, HeartbeatReply, TimeoutNow, SnapshotChunk,
                             SnapshotReply, SnapshotRequest>;

inline Term TermOf(const Message& message) {
  return std::visit([](const auto& m) { return m.term; }, message);
}

// Whether the message answers a candidate, or goes from a follower to its leader.
inline bool IsReply(const Message& message) {
  return std::holds_alternative<PreVoteReply>(message) ||
         std::holds_alternative<VoteReply>(message) ||
         std::holds_alternative<AppendReply>(message) ||
         std::holds_alternative<HeartbeatReply>(message) ||
         std::holds_alternative<SnapshotReply>(message) ||
         std::holds_alternative<SnapshotRequest>(message);
}

}  // namespace raft
