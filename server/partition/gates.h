// Decides when the replies of a partition may be sent. It tracks the commit index, uncommitted
// writes and ReadIndex rounds, and queues the waiters of closed gates.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "server/partition/gate.h"
#include "server/partition/hazard_table.h"
#include "server/partition/partition_owner.h"
#include "server/partition/partition_state.h"
#include "server/partition/write_times.h"

namespace server {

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
