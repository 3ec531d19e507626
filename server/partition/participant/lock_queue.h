// The commands and transactions that wait for locks, served by rank. A command ranks behind all
// transactions that it has found, and behind the earlier commands of its client.
// They wait here for values on disk, for memory and for a larger ReplyRoom too, because that must
// keep the same orders. A client that waits for a ReplyRoom holds up no other client.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <vector>

#include "server/partition/execution/deferred.h"
#include "server/partition/execution/receipts.h"
#include "server/partition/participant/lock_table.h"

namespace server {

// The keys that a command may use. It claims all if they are not known in advance.
Claim ClaimOf(const Deferred& command);

class LockQueue {
 public:
  static constexpr uint64_t kWaitMsMax = 5000;
  // A command waits this long while room is being made, or the waiters ahead of it are being
  // served.
  static constexpr uint64_t kLongWaitMsMax = 30'000;
  // Less than Forwarder::kReplyTimeoutMs, so that the client learns that its command did not run.
  static constexpr uint64_t kRemoteWaitMsMax = 8000;
  static constexpr uint64_t kOwedWaitMsMax = 1000;  // See Options::owed.

  struct Options {
    uint64_t hash_seed = 0;
    size_t waiters_max = SIZE_MAX;
    size_t bytes_max = SIZE_MAX;
    // See AwaitedValues::AreAtHand. Null: no value is on disk.
    std::function<bool(Deferred&, bool is_first)> has_values = nullptr;
    // Optional. Blocked clients are about to be served from these keys, so writes to them wait.
    const Claims* owed = nullptr;
  };

  LockQueue(LockTable& locks, const Options& options);

  bool empty() const { return waiters_.empty(); }
  bool HasWrites() const;
  // False if the command can certainly run now.
  bool MayDelay(const Command& command, std::span<const std::string_view> args,
                uint64_t client) const;
  // Each takes the command and returns true if it has to wait.
  bool Delay(Deferred& command, uint64_t now_ms);
  bool Delay(Deferred& command, const StepRequest& lock, uint64_t now_ms);
  bool DelayForValues(Deferred& step, uint64_t now_ms);  // For a step that has its locks.
  // Takes back a command that has missed values or memory. If Serve has run it, it keeps its place.
  void Repeat(Deferred command, bool has_waited, uint64_t now_ms);
  void OnValuesArrived() { blocked_at_.reset(); }
  // If that call waits here for room and gets none, takes it out, with those that it returns.
  std::vector<Deferred> OnRoom(const ReceiptKey& call, const RoomAnswer& answer);
  std::vector<ReceiptKey> RoomWaitersOf(raft::NodeId node) const;

  // For a step that must not wait: no transaction holds its keys, and nothing waits for them.
  bool IsFreeFor(const StepRequest& lock);

  // Runs the waiters whose keys are free. It pauses at one for which `may_run` is false.
  void Serve(base::FunctionRef<bool(const Deferred&)> may_run,
             base::FunctionRef<void(Deferred)> run);
  // Fails the waiters that have timed out.
  void Tick(uint64_t now_ms);
  std::vector<Deferred> TakeAll();
  void set_bytes_max(size_t bytes) { bytes_max_ = bytes; }

 private:
  enum class Kind {
    kLock,
    kStep,
    kCommand,
    kScan,  // KEYS and the like only have to see the transactions that were acknowledged before.
  };
  struct Position {
    Rank rank;
    bool is_command;
    uint64_t arrival;
    auto operator<=>(const Position&) const = default;
  };
  struct Waiter {
    Kind kind;
    Deferred command;
    Claim claim;
    TransactionId id;  // Zero unless it is kLock.
    uint64_t deadline_ms;
    bool yields_to_owed = true;
  };
  using Waiters = std::map<Position, Waiter>;

  void NoteRank(const Rank& rank);
  bool HasValues(Deferred& command, bool is_first);
  bool IsOwed(const Claim& claim) const;
  void SetAwaitsRoom(uint64_t client, bool awaits);
  void Add(const Rank& rank, Waiter waiter);
  void AddAt(const Position& position, Waiter waiter);
  Deferred Take(Waiters::iterator entry);
  bool MakeWayFor(const Waiter& waiter, const Rank& rank);

  LockTable& locks_;
  const uint64_t hash_seed_;
  const size_t waiters_max_;
  size_t bytes_max_;
  const std::function<bool(Deferred&, bool)> has_values_;
  const Claims* const owed_;
  Waiters waiters_;
  size_t lock_waiters_ = 0;
  Position served_ = {};                // Of the waiter that Serve is running.
  Claims claimed_;                      // By the waiters, except those of room_clients_.
  std::set<uint64_t> room_clients_;     // Their first command waits for a ReplyRoom.
  std::map<uint64_t, size_t> clients_;  // Counts the waiting commands of each.
  Rank highest_;                        // Of the holders and waiters.
  uint64_t arrivals_ = 0;
  bool has_advanced_ = false;  // The first waiter was served since the last Tick.
  uint64_t advances_until_ms_ = 0;
  size_t bytes_ = 0;
  // LockTable::releases when no waiter could run. Empty: one may be able to.
  std::optional<uint64_t> blocked_at_;
};

}  // namespace server
