// Decides when the replies of a partition may be sent. It tracks the commit index, uncommitted
// writes and ReadIndex rounds, and queues the waiters of closed gates.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "raft/core/types.h"
#include "server/partition/execution/gate.h"
#include "server/partition/execution/partition_owner.h"
#include "server/partition/execution/partition_state.h"
#include "storage/keyspace/prefetch.h"

namespace server {

// Records which log index last wrote a key, so that a read never reveals an uncommitted write. The
// size is fixed: keys that share a bucket only wait a little longer than necessary.
class HazardTable {
 public:
  void Wrote(uint64_t key_hash, raft::Index index) {
    buckets_[key_hash % kBuckets] = index;
    newest_ = index;
  }
  void WroteAll(raft::Index index) {
    buckets_.assign(kBuckets, index);
    newest_ = index;
  }
  // Call it after a truncation. The recorded indexes may never commit, so no read may wait for
  // them.
  void Forget() { WroteAll(0); }
  raft::Index LastWrite(uint64_t key_hash) const { return buckets_[key_hash % kBuckets]; }
  void Prefetch(uint64_t key_hash) const { storage::PrefetchLine(&buckets_[key_hash % kBuckets]); }
  raft::Index newest() const { return newest_; }

 private:
  static constexpr size_t kBuckets = 4096;
  // On the heap, so that the fields that a heartbeat reads stay close together.
  std::vector<raft::Index> buckets_ = std::vector<raft::Index>(kBuckets);
  raft::Index newest_ = 0;
};

// Tells for how long, at least, a leader's keys have been unchanged. It maps recent log indexes to
// times, and HazardTable maps keys to indexes. CommandBatcher says what the ages prove.
class WriteTimes {
 public:
  // The leader of `term` serves, and has executed all entries up to `index`.
  //
  // `now_ms` may have been read long before the last of those writes. So the index is dated by the
  // next time that differs, which must have been read after this call.
  void Observe(raft::Term term, raft::Index index, uint64_t now_ms) {
    if (std::exchange(term_, term) != term) {
      undated_.reset();
      dated_.clear();
    }
    if (undated_ && now_ms != undated_->ms) {
      if (dated_.size() == kDatedMax) dated_.erase(dated_.begin(), dated_.end() - kDatedMax / 2);
      dated_.push_back({undated_->index, now_ms + 1});  // Milliseconds are rounded down.
      undated_.reset();
    }
    if (dated_.empty() || dated_.back().index < index) undated_ = {index, now_ms};
  }

  // The time since the entry was executed, or since this leader began to serve if that is shorter.
  uint32_t AgeMs(raft::Index index, uint64_t now_ms) const {
    const auto sample = std::ranges::lower_bound(dated_, index, {}, &Sample::index);
    if (sample == dated_.end() || sample->ms > now_ms) return 0;
    return static_cast<uint32_t>(std::min<uint64_t>(now_ms - sample->ms, UINT32_MAX));
  }

 private:
  struct Sample {
    raft::Index index;
    uint64_t ms;
  };

  static constexpr size_t kDatedMax = 64;

  raft::Term term_ = 0;
  std::optional<Sample> undated_;
  std::vector<Sample> dated_;  // Both fields increase.
};

class Gates final : public ReadGate {
 public:
  Gates(PartitionState& state, PartitionOwner& owner)
      : state_(state), owner_(owner), reads_by_round_(state.options().reads_by_round) {}

  raft::Index commit() const { return commit_; }
  bool IsOpen(const Gate& gate) const {
    return gate.index <= commit_ && (gate.read == 0 || ReadConfirmed(gate.read));
  }
  // read-consistency readindex
  void set_reads_by_round(bool by_round) { reads_by_round_ = by_round; }
  bool reads_by_round() const { return reads_by_round_; }
  HazardTable& hazards() { return hazards_; }

  // Advances the record of when entries were executed. Call it before AgeMs.
  void NoteTime();
  // For how long, at least, keys whose last write is this entry have been unchanged under a lease.
  uint32_t AgeMs(raft::Index written) const {
    return reads_by_round_ ? 0 : write_times_.AgeMs(written, state_.monotonic_ms());
  }

  void BeginCommand() { newest_read_ = 0; }
  void OnRead(int database, const storage::HashedKey& key) override;
  void OnReadAll() override;
  // Returns the index of the newest write that the command may have read.
  raft::Index newest_read() const { return newest_read_; }
  // Returns the gate of a command that has changed nothing. It may start a ReadIndex round.
  Gate GateOfRead() {
    Gate gate;
    if (newest_read_ > commit_) gate.index = newest_read_;
    if (reads_by_round_ && state_.serving()) gate.read = JoinRound();
    return gate;
  }
  // Makes later reads start a new round, because the messages of this one have been sent.
  void CloseRound() { round_ = 0; }

  // TakeReady returns `token` once the gate is open. Waiters are served in order.
  void AddWaiter(const Gate& gate, uint64_t token);
  void TakeReady(std::vector<uint64_t>& tokens);
  bool has_waiters() const { return !waiters_.empty(); }
  // Whether a confirmed round has opened the first waiter's gate.
  bool HasConfirmedRead() const;
  // Counts the bytes of replies to other nodes that began to wait since a gate last opened.
  void CountHeldReply(size_t bytes) { held_reply_bytes_ += bytes; }
  size_t held_reply_bytes() const { return waiters_.empty() ? 0 : held_reply_bytes_; }

  void OnCommitted(raft::Index commit);
  void OnTruncated(const raft::Core::Truncation& truncation);
  void OnLogDropped();
  void OnRoleChanged();
  // Fails the gates of truncated entries once their replacement is stored. Returns false if no
  // truncation was pending.
  bool FailReplaced();
  // Fails all closed gates if the oldest has waited for PartitionOptions::unknown_after_ms.
  void FailUndecided();

 private:
  struct Waiter {
    Gate gate;
    uint64_t token;
    uint64_t since_ms;
  };

  bool ReadConfirmed(uint64_t round) const;
  uint64_t JoinRound();  // Returns 0 if the round is already confirmed.
  void Fail(raft::Index above, GateFailure failure);

  PartitionState& state_;
  PartitionOwner& owner_;
  raft::Index commit_ = 0;
  raft::Index replaced_above_ = raft::kIndexMax;  // See OnTruncated.
  raft::Index newest_read_ = 0;
  bool reads_by_round_;
  bool has_round_gates_ = false;  // Some gates may wait for a round of round_term_.
  uint64_t round_ = 0;            // All reads of an event loop iteration share it.
  raft::Term round_term_ = 0;
  std::deque<Waiter> waiters_;
  size_t held_reply_bytes_ = 0;
  HazardTable hazards_;
  WriteTimes write_times_;
};

}  // namespace server
