// Forwards local clients' commands to leaders on other nodes (see cluster-view). It tracks calls
// in flight across broken links and leader changes, and uses no I/O or clock. Each shard has one,
// and all calls for a partition pass through that partition's shard.
//
// Commands for one partition are sent and run in arrival order. A leader that refuses one refuses
// all that were sent with it (RefusedCalls). Once every reply is in, the commands that certainly
// did not run are retried in order. A write whose reply was lost is resent only if the log proves
// that it did not run (receipts.h).
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "server/cluster/forwarding/room_grant.h"
#include "server/partition/execution/deferred.h"
#include "server/partition/execution/partition_call.h"
#include "server/partition/execution/receipts.h"
#include "server/partition/notification/wait_alarms.h"

namespace server {

// Identifies a call. It precedes both the call and its reply, in little-endian: sender u64 | shard
// u16 | attempt u64 | id u64.
struct CallHeader {
  uint64_t sender = 0;   // Random for each shard and each start.
  uint16_t shard = 0;    // The sending shard, which gets the reply.
  uint64_t attempt = 0;  // Groups consecutive calls for one partition to one leader.
  uint64_t id = 0;       // Increases with each call.
  bool operator==(const CallHeader&) const = default;
  static auto Fields(auto& self) {
    return std::tie(self.sender, self.shard, self.attempt, self.id);
  }
};
// Marks a call to the node itself (ScriptCall). The forwarder's attempts start at 1.
inline constexpr uint64_t kScriptAttempt = 0;
void Encode(const CallHeader& header, std::string& out);
// Removes the header from the front of `bytes`. Returns false if there is none.
bool TakeCallHeader(std::string_view& bytes, CallHeader& header);

// Whether a client's command may change data through the call.
inline bool IsClientWrite(const PartitionCall& call) {
  return call.may_write() && !call.strictest()->Has(kInternal);
}

class Forwarder {
 public:
  // See CallOrigin.
  struct Terms {
    raft::Term term = 0;
    size_t room_bytes = 0;
  };
  struct Events {
    // Sends the call. False: no link, and nothing was sent.
    std::function<bool(raft::NodeId to, uint32_t partition, const CallHeader& header,
                       const PartitionCall& call, const Terms& terms)>
        send;
    // Ends a call that waits for keys there (BLPOP), since its client has left or was unblocked.
    std::function<void(raft::NodeId to, uint32_t partition, const CallHeader& header,
                       KeyWait::End end)>
        end = {};
    // Resubmits a command that did not run to the current leader. It may call Forward at once.
    std::function<void(uint32_t partition, Deferred command)> again;
    // Answers a leader that has asked for a larger ReplyRoom.
    std::function<void(raft::NodeId to, uint32_t partition, const CallHeader& header,
                       const RoomAnswer& answer)>
        room = {};
  };

  static constexpr size_t kCallsMax = 100'000;
  static constexpr size_t kBytesMax = 1 << 30;
  static constexpr size_t kCallBytesMax = 960 << 20;  // Its frame must stay below 1 GiB.
  static constexpr uint64_t kReplyTimeoutMs = 10'000;
  static constexpr uint64_t kRoomWaitMs = 5000;  // Less than LockQueue::kRemoteWaitMsMax.

  // `memory` is for the replies.
  Forwarder(uint64_t sender, uint16_t shard, Events events,
            base::BudgetRef memory = base::kUnlimitedMemory);

  // Whether the partition has pending calls. Later commands must then pass through Forward too.
  bool busy(uint32_t partition) const { return !queues_.empty() && queues_.contains(partition); }
  // Forwards `command`, which must have a call. It eventually gets a reply or an error. If `leader`
  // is this node or kNobody, the command is resubmitted after the earlier ones have finished.
  // `timeout_ms` bounds the waits for a leader and for a receipt. `term` is the leader's, or 0 if
  // there will be no receipts.
  void Forward(uint32_t partition, raft::NodeId leader, Deferred command, uint64_t now_ms,
               uint64_t timeout_ms, raft::Term term = 0);
  // The call that awaits this reply, or null.
  const PartitionCall* CallFor(uint32_t partition, const CallHeader& header);
  void OnReply(uint32_t partition, const CallHeader& header, Outcome outcome);
  void OnReceipts(uint32_t partition, CommittedReceipts committed);
  void OnLinkBroken(raft::NodeId node);
  // Tells the leader ahead of the next Tick, so that it gives this client no element meanwhile.
  void OnClientGone(const KeyWait& wait);
  // Whether a reply from `node` is outstanding. Blocking calls do not count.
  bool Awaits(raft::NodeId node) const;
  // `now_ms` is the time of the slow clock, here and in Forward.
  void Tick(uint64_t now_ms);
  // A script that has been unanswered for `busy_ms_max` is not repeated any more. It may have cost
  // its leader the partition, and would do the same to the next.
  void PinSlowScripts(uint64_t monotonic_ms, uint64_t busy_ms_max);

  uint64_t sender() const { return sender_; }
  size_t calls() const { return calls_; }

 private:
  enum class State {
    kIdle,  // No reply is expected: it runs again, or fails if it must not.
    kSent,
    kInDoubt,  // The reply is lost, and the log has yet to show whether it ran.
  };
  struct Call {
    uint64_t id = 0;
    uint64_t client = 0;
    uint32_t partition = 0;
    raft::NodeId to = raft::kNobody;
    raft::Term term = 0;
    State state = State::kIdle;
    uint64_t since_ms = 0;   // When it entered this state.
    uint64_t seen_ms = 0;    // Monotonic: when PinSlowScripts first saw it sent.
    bool repeatable = true;  // False: it may have run, or a later call of its client has.
    bool ended = false;      // Events::end was called.
    Deferred command;
    RoomGrant room = {};
    size_t wanted_bytes = 0;  // The leader waits for that much room.
    size_t spare_bytes = 0;   // It gets that much more if possible, because the reply is growing.
    // Not 0: this room was refused to it, or to an earlier call that it must not overtake.
    size_t returned_bytes = 0;

    bool failed() const { return state == State::kIdle && !repeatable; }
  };
  struct Queue {
    raft::NodeId to = raft::kNobody;
    uint64_t attempt = 0;
    bool held = false;       // Sending pauses until all calls in flight are answered.
    std::deque<Call> calls;  // By id.
  };

  bool Admit(const Deferred& command);
  void Release(const Call& call);
  Call* Find(uint32_t partition, uint64_t id);
  void ForEachCall(const std::function<void(Call&)>& visit);
  // Leaves out the blocking calls that only wait for their reply.
  void ForEachUnsettledCall(const std::function<void(Call&)>& visit);
  void SetState(Call& call, State state);
  void NoteTerm(const Call& call);
  void Complete(Call& call, Outcome outcome);
  void PinEarlierCalls(const Call& call);
  void OnRoomWanted(Call& call, size_t bytes);
  bool GrantRoom(Call& call);
  void RefuseRoom(Call& call);
  void AnswerForRoom(Call& call, const RoomAnswer& answer);
  void ServeRoomWaiters();
  void LoseReply(Call& call);
  void CheckTimeouts(Call& call);
  void SendBarrier();
  void SendEnd(Call& call, KeyWait::End end);
  std::vector<OnOutcome> TakeFailed();
  std::vector<Call> TakeRetries();
  static bool CanStartAgain(const Queue& queue);

  const uint64_t sender_;
  const uint16_t shard_;
  const Events events_;
  const base::BudgetRef memory_;
  std::map<uint32_t, Queue> queues_;  // By partition; none is empty.
  // Blocking calls that were sent, by id. They may never be answered, so no queue waits for them.
  std::map<uint64_t, Call> blocked_;
  std::set<uint64_t> unsettled_;  // The part of blocked_ that was ended, or has lost its reply.
  WaitAlarms alarms_;
  std::vector<std::pair<uint32_t, uint64_t>> room_waiters_;  // Partitions and ids, oldest first.
  size_t granted_bytes_ = 0;
  std::map<uint64_t, raft::Term> barriers_;  // Sent barriers, by id.
  // By partition. No open call that expects a receipt has an earlier term.
  std::map<uint32_t, raft::Term> oldest_terms_;
  uint64_t next_barrier_ms_ = 0;
  uint64_t next_pin_ms_ = 0;
  uint64_t now_ms_ = 0;
  uint64_t timeout_ms_ = 0;
  uint64_t last_attempt_ = 0;
  uint64_t last_id_ = 0;
  size_t calls_ = 0;
  size_t bytes_ = 0;
};

// On the receiving node: refuses the rest of an attempt once one of its calls was refused.
class RefusedCalls {
 public:
  bool IsOver(const CallHeader& header, uint32_t partition) const;
  void Refused(const CallHeader& header, uint32_t partition);

 private:
  static constexpr size_t kKeptMax = 10'000;
  std::map<std::pair<uint64_t, uint32_t>, uint64_t> refused_;  // The newest attempt.
};

// On the receiving node: tracks blocked calls, so that their senders can end them.
class CalledWaits {
 public:
  void Add(raft::NodeId from, const CallHeader& header, const std::shared_ptr<KeyWait>& wait);
  void OnLinkBroken(raft::NodeId node);
  void End(const CallHeader& header, KeyWait::End end);

 private:
  struct Wait {
    raft::NodeId from;
    std::weak_ptr<KeyWait> state;
  };
  std::map<std::pair<uint64_t, uint64_t>, Wait> waits_;  // By sender and id.
  size_t sweep_at_ = 0;  // Size at which finished waits are removed.
};

}  // namespace server
