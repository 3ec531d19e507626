// A leader's replication state and flow control for one follower. The three states are etcd's.
#pragma once

#include <vector>

#include "raft/core/types.h"

namespace raft {

// Appends that were sent and not yet acknowledged, oldest first.
class Inflights {
 public:
  struct Limits {
    size_t messages_max = 256;
    size_t bytes_max = 4 << 20;
  };

  explicit Inflights(Limits limits) : limits_(limits) {}

  bool Full() const { return count_ >= limits_.messages_max || bytes_ >= limits_.bytes_max; }
  size_t bytes() const { return bytes_; }
  void set_bytes_max(size_t bytes) { limits_.bytes_max = bytes; }
  void Add(Index last, size_t bytes);
  void FreeUpTo(Index match);
  void Clear();

 private:
  struct Sent {
    Index last = 0;
    size_t bytes = 0;
  };
  Limits limits_;
  std::vector<Sent> ring_;  // Grows on demand, up to messages_max.
  size_t head_ = 0;
  size_t count_ = 0;
  size_t bytes_ = 0;
};

struct Progress {
  enum class State {
    kProbe,      // The point where the logs diverge is unknown: one append at a time.
    kReplicate,  // The logs match: appends are pipelined.
    kSnapshot,   // The entries it needs are gone: nothing is sent until it has a snapshot.
  };

  Progress(NodeId node, Index next_index, Inflights::Limits limits)
      : id(node), next(next_index), inflights(limits) {}

  bool Paused() const;
  void BecomeProbe(Index next_index);
  void BecomeReplicate();
  void BecomeSnapshot();

  // Records that the follower has stored everything up to `index`. Returns true if `match`
  // advanced.
  bool Acknowledge(Index index);

  NodeId id;
  State state = State::kProbe;
  Index match = 0;        // Known to be equal to ours, and durable.
  Index next = 1;         // The first entry to send.
  Index told_commit = 0;  // The last commit index that it was sent. The message may be lost.
  bool probe_sent = false;
  bool is_spare = false;         // Faster followers have made the last majority.
  bool moved = false;            // `match` rose since the last heartbeat was answered.
  uint64_t confirmed_round = 0;  // The latest round that it answered.
  uint64_t heard_ms = 0;         // When it last answered in time, by the attentive clock; 0: never.
  // These detect a path that drops large packets: the follower answers rounds but gets no entry.
  Index received = 0;           // The end of its log when it last answered a round.
  uint64_t round_heard_ms = 0;  // When it last answered a new round, by the attentive clock.
  uint64_t stalled_ms = 0;      // How long it has been answering without receiving.
  size_t probe_bytes = 0;       // Payload size of the last probe.
  Inflights inflights;
};

}  // namespace raft
