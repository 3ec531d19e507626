// The messages between the coordinator of a transaction and its participants
// (docs/internals/transactions.md). `Fields` defines their wire format; see field_codec.h.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "server/call/command.h"
#include "server/call/key_event.h"
#include "server/partition/claims.h"
#include "server/partition/outcome.h"
#include "storage/keyspace/item.h"

namespace server {

struct PartitionCall;

// Bounds the copies from one partition and the work for one, so that each fits a forwarded call.
inline constexpr size_t kTransactionBytesMax = 60 << 20;
// A transaction cannot stop halfway. One that combines commands takes fewer if they would return
// more.
inline constexpr size_t kCombinedReplyBytesMax = 16 << 20;
// A participant keeps an outcome at least this long, unless its coordinator has finished.
inline constexpr uint64_t kOutcomeKeptMs = 60'000;

// Identifies one attempt of a transaction.
struct TransactionId {
  uint64_t coordinator = 0;  // Random for each shard and each start.
  uint64_t number = 0;

  auto operator<=>(const TransactionId&) const = default;
  static auto Fields(auto& self) { return std::tie(self.coordinator, self.number); }
};

// Decides conflicts over locks: the lower rank wins. All attempts of a transaction share it.
struct Rank {
  int64_t began_ms = 0;  // Unix time.
  TransactionId first = {};

  auto operator<=>(const Rank&) const = default;
  static auto Fields(auto& self) { return std::tie(self.began_ms, self.first); }
};

struct StoredCommand {
  int database = 0;
  std::vector<std::string> args = {};

  std::vector<std::string_view> views() const { return {args.begin(), args.end()}; }
  // Null if a participant cannot run it.
  const Command* row() const;
  static auto Fields(auto& self) { return std::tie(self.database, self.args); }
};

struct StoredEvent {
  KeyEvent kind = KeyEvent::kGeneric;
  std::string event;
  int database = 0;
  std::string key;

  static auto Fields(auto& self) {
    return std::tie(self.kind, self.event, self.database, self.key);
  }
};

// A participant's share of a transaction: commands to run, or the results of a run on copies.
struct Work {
  std::vector<StoredCommand> commands = {};
  int resp_version = 2;
  std::vector<StoredCommand> effects = {};
  std::vector<StoredEvent> events = {};

  bool writes() const;
  static auto Fields(auto& self) {
    return std::tie(self.commands, self.resp_version, self.effects, self.events);
  }
};

struct WantedCopy {
  int database = 0;
  std::string key;
  bool whole = false;  // Otherwise a large value is left out.

  static auto Fields(auto& self) { return std::tie(self.database, self.key, self.whole); }
};

struct KeyCopy {
  int database = 0;
  std::string key;
  storage::Type type = storage::Type::kString;
  int64_t expire_at_ms = storage::kNoExpiry;
  uint32_t access = 0;
  std::string value = {};  // See storage::EncodeValue. Empty if it was left out.

  static auto Fields(auto& self) {
    return std::tie(self.database, self.key, self.type, self.expire_at_ms, self.access, self.value);
  }
};

struct WatchToken {
  int database = 0;
  std::string key;
  uint64_t token = 0;

  static auto Fields(auto& self) { return std::tie(self.database, self.key, self.token); }
};

// The keys to lock, and what to read once they are locked.
struct LockRequest {
  Claim claim = {};
  std::vector<WatchToken> watches = {};
  std::vector<StoredCommand> probes = {};  // Reads that leave no trace in statistics or events.
  std::vector<WantedCopy> copies = {};
  std::vector<int> listed = {};  // All keys of these databases are copied, without values.

  static auto Fields(auto& self) {
    return std::tie(self.claim, self.watches, self.probes, self.copies, self.listed);
  }
};

struct StepRequest {
  enum class Kind : uint8_t {
    kLock,     // Takes locks in the leader's memory, or adds to those of `ticket`.
    kRead,     // Proves that the locks were held all along, runs the reads and releases.
    kPrepare,  // Logs the locks and the work.
    kCommit,   // On the deciding partition: runs the work and logs the decision.
    kFinish,   // Runs the prepared work.
    kAbort,
    kResolve,  // Asks the deciding partition for its decision, and rules out a later one.
    kForget,   // Drops outcomes, and ends the watches in `lock`.
    // Both at once if the keys are free, and otherwise neither. Needs call format 3.
    kLockAndPrepare,
  };

  Kind kind = Kind::kLock;
  TransactionId id = {};
  uint64_t ticket = 0;
  Rank rank = {};  // For kLock, like the next two.
  uint32_t lease_ms = 0;
  LockRequest lock = {};
  Work work = {};
  uint32_t decider = 0;                       // For kPrepare.
  std::vector<uint32_t> prepared = {};        // For kCommit.
  std::vector<TransactionId> forgotten = {};  // For kForget.

  static auto Fields(auto& self) {
    return std::tie(self.kind, self.id, self.ticket, self.rank, self.lease_ms, self.lock, self.work,
                    self.decider, self.prepared, self.forgotten);
  }
};

struct StepReply {
  enum class Status : uint8_t {
    kOk,
    kAborted,  // The locks are gone, so this attempt can never commit.
    kWatchedChanged,
    kFailed,  // See `error`. The step may have run.
  };

  Status status = Status::kOk;
  // With kFailed, the error's text. After kLock, why the partition refuses to grow, if it does.
  std::string error = {};
  uint64_t ticket = 0;
  uint16_t event_classes = 0;             // The KeyEvent classes that have subscribers.
  std::vector<KeyCopy> copies = {};       // Absent keys have none.
  std::vector<std::string> replies = {};  // To the probes or commands. Empty if they are lost.

  Outcome::Status failure = Outcome::Status::kRefused;  // With kFailed. It is not encoded.

  bool ok() const { return status == Status::kOk; }
  static auto Fields(auto& self) {
    return std::tie(self.status, self.error, self.ticket, self.event_classes, self.copies,
                    self.replies);
  }
};

// A transaction whose coordinator has been silent for too long.
struct Overdue {
  TransactionId id;
  std::optional<uint32_t> decider;  // Set if it is prepared here. Otherwise it has committed,
  std::vector<uint32_t> prepared;   // and these partitions may not have finished it.
};

PartitionCall CallOf(const StepRequest& request);
// `call` must be a transaction step. Returns nullopt if it is malformed.
std::optional<StepRequest> StepRequestOf(const PartitionCall& call);

std::string EncodeStepReply(const StepReply& reply);
// A step that has not replied becomes kFailed.
StepReply DecodeStepReply(const Outcome& outcome);

}  // namespace server
