// The messages between the coordinator of a transaction and its participants
// (docs/internals/transactions.md). `Fields` defines their wire format; see base/field_codec.h.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/field_codec.h"
#include "discovery/partition_map.h"
#include "server/call/command.h"
#include "server/call/key_event.h"
#include "server/partition/execution/claims.h"
#include "server/partition/execution/memory/store_reserve.h"
#include "server/partition/execution/outcome.h"
#include "storage/keyspace/item.h"

namespace server {

struct PartitionCall;

// Without extensions, this bounds the copies from one partition and the work for one.
inline constexpr size_t kTransactionBytesMax = 60 << 20;
// With them, only a frame and a log entry do. The entry may have 64 MiB of other effects.
inline constexpr size_t kExtendedBytesMax = 890 << 20;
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
  bool operator==(const StoredCommand&) const = default;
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

// A key that a client with CLIENT TRACKING has read.
struct TrackedRead {
  std::string key;
  bool is_outdated = false;  // An effect of the same transaction follows the read.

  static auto Fields(auto& self) { return std::tie(self.key, self.is_outdated); }
};

// A participant's share of a transaction: commands to run, or the results of a run in a workspace.
struct Work {
  std::vector<StoredCommand> commands = {};
  int resp_version = 2;
  std::vector<StoredCommand> effects = {};
  std::vector<StoredEvent> events = {};
  std::vector<TrackedRead> tracked = {};  // The ledger does not keep it.

  bool writes() const;
  size_t bytes() const;  // Estimates the size of its commands and effects.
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
  // EncodeStepReply appends the rest.
  uint64_t size = 0;  // See storage::Item::value_size.
  uint64_t memory_bytes = 0;
  uint64_t hash_seed = 0;  // The partition's, so that a cursor of SSCAN also holds for the copy.
  std::string note = {};   // See storage::Note::Encode.
  bool is_fenced = false;  // Some tag was invalidated since its lease was granted.

  static auto Fields(auto& self) {
    return std::tie(self.database, self.key, self.type, self.expire_at_ms, self.access, self.value);
  }
};

// A locked key whose value was left out. Readers may still delete it or its fields when they
// expire, which changes `size`.
struct LargeValue {
  int database = 0;
  std::string key;
  uint64_t size = 0;

  static auto Fields(auto& self) { return std::tie(self.database, self.key, self.size); }
};

// A piece of an encoded value. A request has the cursor at its start, and a reply that at its end.
struct ValuePiece {
  LargeValue of;
  uint64_t cursor = 0;  // 0 at both ends of the value. Only the participant interprets others.
  std::string bytes = {};

  static auto Fields(auto& self) { return std::tie(self.of, self.cursor, self.bytes); }
};

// A piece that the participant logs into a staged value.
struct StagedPiece {
  uint64_t number = 0;  // It rises within an attempt, from 1.
  std::string name;
  uint64_t offset = 0;
  uint64_t size = 0;          // See storage::StagedValue::Begin.
  uint64_t memory_bytes = 0;  // Of the whole value.
  std::string bytes = {};

  static auto Fields(auto& self) {
    return std::tie(self.number, self.name, self.offset, self.size, self.memory_bytes, self.bytes);
  }
};

// A command on one large value.
struct Operation {
  StoredCommand command;
  int resp_version = 2;
  int64_t expire_at_ms = storage::kNoExpiry;  // The coordinator may have changed the deadline.

  bool operator==(const Operation&) const = default;
  static auto Fields(auto& self) {
    return std::tie(self.command, self.resp_version, self.expire_at_ms);
  }
};

struct OperationResult {
  std::string reply;
  std::vector<StoredCommand> effects;
  std::vector<StoredEvent> events;
  uint32_t hits = 0;
  uint32_t misses = 0;
  // The key afterwards:
  bool exists = false;
  storage::Type type = storage::Type::kString;
  int64_t expire_at_ms = storage::kNoExpiry;
  uint32_t access = 0;
  std::string note;

  size_t bytes() const;  // An estimate.
  static auto Fields(auto& self) {
    return std::tie(self.reply, self.effects, self.events, self.hits, self.misses, self.exists,
                    self.type, self.expire_at_ms, self.access, self.note);
  }
};

// The participant applies the effects, runs the operations, and undoes it all.
struct Trial {
  LargeValue of;
  uint32_t access = 0;
  std::vector<StoredCommand> effects = {};  // Of the operations that have results already.
  std::vector<Operation> operations = {};

  static auto Fields(auto& self) {
    return std::tie(self.of, self.access, self.effects, self.operations);
  }
};

struct TrialResult {
  LargeValue of;
  std::vector<OperationResult> results = {};  // Of the first operations.
  bool needs_copy = false;                    // The next one uses another key, as MOVE does.

  static auto Fields(auto& self) { return std::tie(self.of, self.results, self.needs_copy); }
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
  // StepRequest encodes the rest.
  std::vector<ValuePiece> pieces = {};
  std::vector<Trial> trials = {};
  int64_t now_ms = 0;            // For the trials.
  uint64_t small_bytes_max = 0;  // Larger values are left out, unless they are wanted whole.
  // Once the reply is this large, the remaining values, pieces and operations are left out.
  // Probes of sizes stop at the larger of this and kCombinedReplyBytesMax.
  uint64_t reply_bytes_max = 0;
  std::optional<StagedPiece> staged = {};  // If it is set, it ends the message.

  static auto Fields(auto& self) {
    return std::tie(self.claim, self.watches, self.probes, self.copies, self.listed);
  }
};

// A partition that writes in a transaction, with its epoch in the coordinator's map.
struct WritingPartition {
  uint32_t partition = 0;
  discovery::SlotEpoch epoch = 0;

  static auto Fields(auto& self) { return std::tie(self.partition, self.epoch); }
};

struct StepRequest {
  enum class Kind : uint8_t {
    kLock,     // Takes locks in the leader's memory, or adds to those of `ticket`.
    kRead,     // Proves that the locks were held all along, runs the reads and releases.
    kPrepare,  // Logs the locks and the work.
    kCommit,   // On the deciding partition: runs the work and logs the decision.
    kFinish,   // Runs the prepared work.
    kAbort,
    // Asks the deciding partition for its decision, and rules out a later one. It fails while the
    // decision is conditional.
    kResolve,
    kForget,  // Drops outcomes, and ends the watches in `lock`.
    // Both at once if the keys are free, and otherwise neither.
    kLockAndPrepare,
    // The rest commits in one round.
    kCommitIf,  // Prepares the deciding partition, and commits if all of `awaited` prepare too.
    kWithdraw,  // Aborts a conditional decision unless it has committed. It replies like kResolve.
    kVerify,    // Asks an awaited partition whether it has prepared, and rules out that it will.
  };

  Kind kind = Kind::kLock;
  TransactionId id = {};
  uint64_t ticket = 0;
  Rank rank = {};  // For kLock, like the next two.
  uint32_t lock_ttl_ms = 0;
  LockRequest lock = {};
  Work work = {};
  uint32_t decider = 0;                    // For kPrepare.
  discovery::SlotEpoch decider_epoch = 0;  // See Overdue.
  // For kCommit and kFinish: the outcome must be kept until these partitions have finished.
  std::vector<uint32_t> prepared = {};
  std::vector<WritingPartition> awaited = {};  // For kCommitIf. It follows `Fields`.
  std::vector<TransactionId> forgotten = {};   // For kForget.
  // For the steps that lock. It is a further argument of the call, which 0.4.0 must not get.
  WriteKind write_kind = kUnknownWrite;
  // For kLock on a standby, which refuses no such step. Its trials run as effects do, and its work
  // runs at once. The call's command carries it.
  bool replays = false;

  static auto Fields(auto& self) {
    return std::tie(self.kind, self.id, self.ticket, self.rank, self.lock_ttl_ms, self.lock,
                    self.work, self.decider, self.prepared, self.forgotten, base::kMayEnd,
                    self.lock.pieces, self.lock.trials, self.lock.now_ms, self.lock.small_bytes_max,
                    self.lock.reply_bytes_max, self.work.tracked, self.decider_epoch);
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
  // After an aborted kCommit, why another attempt would fail too, if it would.
  std::string error = {};
  uint64_t ticket = 0;
  uint16_t event_classes = 0;             // The KeyEvent classes that have subscribers.
  std::vector<KeyCopy> copies = {};       // Absent keys have none.
  std::vector<std::string> replies = {};  // To the probes or commands. Empty if they are lost.

  Outcome::Status failure = Outcome::Status::kRefused;  // With kFailed. It is not encoded.

  std::vector<ValuePiece> pieces = {};
  std::vector<TrialResult> trials = {};
  uint64_t hits = 0;  // Of the commands. The participant has not counted them.
  uint64_t misses = 0;

  bool ok() const { return status == Status::kOk; }
  size_t value_bytes() const;  // Estimates the size of the copies, pieces and trials.
  static auto Fields(auto& self) {
    return std::tie(self.status, self.error, self.ticket, self.event_classes, self.copies,
                    self.replies, base::kMayEnd, self.pieces, self.trials, self.hits, self.misses);
  }
};

// A transaction whose coordinator has been silent for too long.
struct Overdue {
  TransactionId id;
  std::optional<uint32_t> decider;  // Set if it is prepared here. Otherwise it has committed,
  std::vector<uint32_t> prepared;   // and these partitions may not have finished it.
  // A decider that was retired in a later epoch has made no decision, or it would still exist.
  discovery::SlotEpoch decider_epoch = 0;
  std::vector<WritingPartition> awaited = {};  // Set if this partition's decision is conditional.
};

PartitionCall CallOf(const StepRequest& request);
// `call` must be a transaction step. Returns nullopt if it is malformed.
std::optional<StepRequest> StepRequestOf(const PartitionCall& call);

std::string EncodeStepReply(const StepReply& reply);
// A step that has not replied becomes kFailed.
StepReply DecodeStepReply(const Outcome& outcome);

}  // namespace server
