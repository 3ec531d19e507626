// One attempt of a source's leader to move slots (docs/internals/slots.md). It copies their keys,
// locks the partition for the last changes, and logs that the slots have left.
//
// It keeps nothing on disk. If it ends before that entry, the slots have not moved.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/lifetime.h"
#include "server/partition/host/deferred_commands.h"
#include "server/partition/host/slot_moves/slot_copier.h"
#include "server/partition/host/slot_moves/slot_messages.h"

namespace server {

class SlotSender {
 public:
  struct Environment {
    HostStatus& status;
    Partition& partition;
    GatedReplies& replies;
    DeferredCommands& deferred;
  };

  // `replaces` is the target's last attempt, as far as it is known.
  SlotSender(const Environment& env, const discovery::SlotMove& move, uint64_t replaces,
             const SlotCopier::Options& options);

  // Takes the next step, unless it waits for a reply. The partition must be able to propose, in the
  // term in which the attempt began.
  void Continue();
  bool WalksNext() const;  // Whether Continue would now walk keys.

  discovery::SlotEpoch epoch() const { return move_.epoch; }
  // The attempt is over, and a new one must begin.
  bool failed() const { return failed_ || copier_.broken(); }
  uint64_t replaces() const { return replaces_; }
  void Unlock();  // Call it before an attempt is dropped while the partition still leads.

 private:
  void ProveLeadership();
  void SendChunk();
  void OnReply(const Outcome& outcome);
  bool ShouldLock() const;
  void Lock();
  void HoldWriters(std::vector<std::string> keys);
  void CountChunk();
  void WaitFor(std::string_view reason);
  bool HoldsLock() const;
  void SubmitStep(const StepRequest& step, OnOutcome answer);
  void Leave();
  void Pause(uint64_t duration_ms);
  // Returns a callback for the one reply that the attempt then waits for.
  template <typename Handle>
  OnOutcome Await(Handle handle);

  const Environment env_;
  const discovery::SlotMove move_;
  const discovery::KeySet leaving_;
  const uint64_t attempt_;
  uint64_t replaces_;
  SlotCopier copier_;
  bool is_proven_ = false;
  bool awaits_ = false;
  bool failed_ = false;
  uint64_t paused_until_ms_ = 0;
  uint64_t chunks_ = 0;                          // Those that the target has stored.
  std::shared_ptr<const PartitionCall> unsent_;  // The next one, once it is made.
  size_t unpaid_bytes_ = 0;                      // For rebalance-bandwidth.
  bool is_last_ = false;                         // The newest chunk says so.
  int chunks_since_walk_ = 0;  // Or since the large values have last made progress.
  size_t large_backlog_min_ = SIZE_MAX;
  std::vector<std::string> held_keys_;
  uint64_t next_report_ms_ = 0;
  uint64_t locks_ = 0;   // Numbers the requests for the lock.
  uint64_t ticket_ = 0;  // 0 without the lock.
  std::vector<ForeignTally> tallies_;
  base::Lifetime lifetime_;
};

}  // namespace server
