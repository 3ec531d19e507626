// Holds commands that are blocked on keys (BLPOP, XREAD BLOCK) and serves them in arrival order. A
// change to a key reruns the command, which either replies or keeps its position in the queue.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "server/call/call.h"
#include "server/partition/execution/claims.h"
#include "server/partition/execution/deferred.h"
#include "server/partition/execution/partition.h"
#include "server/partition/host/gated_replies.h"
#include "server/partition/notification/wait_alarms.h"

namespace server {

class BlockedCalls {
 public:
  BlockedCalls(Partition& partition, GatedReplies& replies)
      : partition_(partition), replies_(replies), owed_(partition.options().random_seed) {}

  bool empty() const { return blocked_.empty(); }
  // The keys of the commands that have found data, and wait for a larger ReplyRoom.
  const Claims& owed() const { return owed_; }
  // For INFO. Clients of other nodes, and those that wait on several partitions, count elsewhere.
  struct Counts {
    size_t clients = 0;
    size_t with_timeout = 0;
    size_t keys = 0;
    size_t group_keys = 0;  // Their deletion ends a wait.
  };
  Counts Count() const;

  // Takes and runs an admitted kBlocking command, whose call must have one step. If the reply
  // exceeds its ReplyRoom, it leaves the command alone and returns the reply's size instead of 0.
  [[nodiscard]] size_t Run(Deferred& command);
  void OnRoom(const ReceiptKey& call, const RoomAnswer& answer);
  // Call it after keys may have changed and before the next client's command.
  void ServeChanged();
  // Call it after each step of a transaction. Marks the keys as changed whose clients were skipped
  // because of a lock or an offer. `ran_work` means that the step has ended its holder's attempt.
  void OnUnlocked(bool ran_work);
  // Ends commands that have timed out, or whose client has disconnected or was unblocked.
  void Tick(uint64_t monotonic_ms);
  bool WantsTick(uint64_t monotonic_ms) const {
    return alarms_.HasDue(monotonic_ms) || !offered_.empty() || !locked_out_.empty() ||
           !asking_.empty() || IsPollDue(monotonic_ms);
  }
  // Ends all commands with `error`. READONLY reads stay blocked unless `stale_too` is set.
  void EndAll(bool stale_too);
  void EndMisrouted();  // Ends the commands with a key that the partition has lost.

 private:
  struct Blocked {
    Deferred command;
    std::vector<std::string> keys;
    uint64_t deadline_ms = 0;         // Monotonic; 0: none.
    uint64_t memory_deadline_ms = 0;  // Set once its reply has found no memory.
  };
  // A coordinator was woken for the key. The later clients wait until its command has run.
  struct Offer {
    uint64_t until_ms = 0;  // In case it never comes.
    bool locked = false;
  };
  using Entry = std::map<uint64_t, Blocked>::iterator;

  void Park(Deferred command, BlockRequest request);
  bool IsPollDue(uint64_t monotonic_ms) const {
    return !polling_.empty() && monotonic_ms >= next_poll_ms_;
  }
  void Poll(uint64_t monotonic_ms);
  bool MayRun(const Deferred& command) const;
  void Serve(const KeyWaits::Key& key);
  void AskForRoom(Entry entry, size_t bytes);
  void StopAsking(Entry entry);
  void RefuseForRoom(Entry entry);
  bool WaitsForMemory(Blocked& blocked, Outcome& outcome);
  Deferred Take(Entry entry);

  Partition& partition_;
  GatedReplies& replies_;
  std::map<uint64_t, Blocked> blocked_;  // By order of arrival.
  WaitAlarms alarms_;
  std::set<KeyWaits::Key> locked_out_;  // Or short of memory. The next tick serves them.
  std::map<KeyWaits::Key, Offer> offered_;
  Claims owed_;
  std::set<uint64_t> asking_;   // For a larger ReplyRoom.
  std::set<uint64_t> polling_;  // See BlockRequest::polls.
  uint64_t next_poll_ms_ = 0;
  uint64_t last_ = 0;
  bool serving_ = false;
};

}  // namespace server
