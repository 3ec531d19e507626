// Commands that leaders on other nodes run for our clients (cluster-forward yes): what is under
// way, in which order, and what becomes of it when links break and leaders move. No I/O, no clock.
// One for each shard: what is for one partition passes through that partition's shard alone.
//
// Commands for one partition are sent and run in arrival order. A leader that refuses one refuses
// all that were sent with it (CallFence). Once every reply is in, the commands that certainly did
// not run are retried in order. A write whose reply was lost is resent only if the log proves that
// it did not run (receipts.h).
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/partition/deferred.h"

namespace server {

// Says of a call which one it is. Little-endian before the call's bytes: sender u64 | shard u16 |
// attempt u64 | id u64. Before those of a reply: sender u64 | id u64, and the shard in between.
struct CallHeader {
  uint64_t sender = 0;   // Random for each shard and each start.
  uint16_t shard = 0;    // Of the sending node: there the reply goes.
  uint64_t attempt = 0;  // Calls of one partition that were sent to one leader in a row.
  uint64_t id = 0;       // Rises.
  bool operator==(const CallHeader&) const = default;
};
// Of a call for the node itself (ScriptCall): the forwarder counts its attempts from 1.
inline constexpr uint64_t kScriptAttempt = 0;
void Encode(const CallHeader& header, std::string& out);
// Takes it off the front of `bytes`. False: there is none.
bool TakeCallHeader(std::string_view& bytes, CallHeader& header);

class Forwarder {
 public:
  struct Events {
    // Sends the call. False: no link, and nothing was sent. For `term` see CallOrigin.
    std::function<bool(raft::NodeId to, uint32_t partition, const CallHeader& header,
                       const PartitionCall& call, raft::Term term)>
        send;
    // Ends a call that waits for keys there (BLPOP), since its client has left or was unblocked.
    std::function<void(raft::NodeId to, uint32_t partition, const CallHeader& header,
                       KeyWait::End end)>
        end = {};
    // It did not run: the current leader is to run it. May come back by Forward at once.
    std::function<void(uint32_t partition, Deferred command)> again;
  };

  static constexpr size_t kCallsMax = 100'000;
  static constexpr size_t kBytesMax = 1 << 30;
  static constexpr size_t kCallBytesMax = 64 << 20;
  static constexpr uint64_t kReplyTimeoutMs = 10'000;

  Forwarder(uint64_t sender, uint16_t shard, Events events);

  // Some commands of this partition are under way: what comes after them has to come here as well.
  bool busy(uint32_t partition) const { return !lines_.empty() && lines_.contains(partition); }
  // `command` has a call. Its answer comes, or in the end an error. `leader`: as far as known now;
  // if that is this node or nobody, it runs when those before it have, and looks again.
  // `timeout_ms` bounds the wait for a leader, and that for a receipt. `term` is the leader's, or 0
  // if there will be no receipts.
  void Forward(uint32_t partition, raft::NodeId leader, Deferred command, uint64_t now_ms,
               uint64_t timeout_ms, raft::Term term = 0);
  void OnReply(uint32_t partition, const CallHeader& header, std::string reply);
  void OnReceipts(uint32_t partition, CommittedReceipts committed);
  void OnLinkBroken(raft::NodeId node);
  // Tells the leader ahead of the next Tick, so that it gives this client no element meanwhile.
  void OnClientGone(const KeyWait& wait);
  // Whether an answer of this node is under way; those of calls that wait for keys do not count.
  bool Awaits(raft::NodeId node) const;
  void Tick(uint64_t now_ms);

  uint64_t sender() const { return sender_; }
  size_t calls() const { return calls_; }
  uint64_t forwarded() const { return forwarded_; }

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
    uint64_t since_ms = 0;   // In this state.
    bool repeatable = true;  // False: it may have run, or a later call of its client has.
    bool ended = false;      // Events::end was called.
    Deferred command;

    bool failed() const { return state == State::kIdle && !repeatable; }
  };
  struct Line {
    raft::NodeId to = raft::kNobody;
    uint64_t attempt = 0;
    bool held = false;       // Nothing more is sent before all that was sent is answered.
    std::deque<Call> calls;  // By id.
  };

  using Answer = std::function<void(std::string reply)>;

  bool Admit(const Deferred& command);
  void Release(const Call& call);
  Call* Find(uint32_t partition, uint64_t id);
  void ForEachCall(const std::function<void(Call&)>& visit);
  void SetState(Call& call, State state);
  void Complete(Call& call, std::string reply);
  void PinEarlierCalls(const Call& call);
  void LoseReply(Call& call);
  void CheckTimeouts(Call& call);
  void SendFence();
  void SendEnd(Call& call, KeyWait::End end);
  std::vector<Answer> TakeFailed();
  std::vector<Call> TakeRetries();
  static bool CanStartAgain(const Line& line);

  const uint64_t sender_;
  const uint16_t shard_;
  const Events events_;
  std::map<uint32_t, Line> lines_;  // By partition; none is empty.
  // Blocking calls that were sent, by id. They may never be answered, so no line waits for them.
  std::map<uint64_t, Call> blocked_;
  std::map<uint64_t, raft::Term> fences_;  // Those that were sent, by id.
  uint64_t next_fence_ms_ = 0;
  uint64_t now_ms_ = 0;
  uint64_t timeout_ms_ = 0;
  uint64_t last_attempt_ = 0;
  uint64_t last_id_ = 0;
  size_t calls_ = 0;
  size_t bytes_ = 0;
  uint64_t forwarded_ = 0;
};

// On the other side: an attempt of which one call was refused is over.
class CallFence {
 public:
  bool IsOver(const CallHeader& header, uint32_t partition) const;
  void Refused(const CallHeader& header, uint32_t partition);

 private:
  static constexpr size_t kKeptMax = 10'000;
  std::map<std::pair<uint64_t, uint32_t>, uint64_t> refused_;  // The newest attempt.
};

// On the other side as well: the calls that wait for keys, to be ended by their callers.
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
