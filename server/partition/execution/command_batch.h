// A batch: plain commands of many clients for one destination, as flat bytes. The same bytes pass
// between threads and between nodes (docs/internals/sessions.md).
//
// A batch never waits. Its receiver runs a command at once or declines it, and then declines the
// later commands of the same client too. The results return in one or more messages.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "base/little_endian.h"
#include "raft/core/types.h"
#include "server/call/command.h"
#include "server/call/key_positions.h"
#include "server/partition/execution/caller.h"

namespace server {

// Whether the command needs nothing but its arguments, and always replies at once. A batch declines
// a kReadsIfFresh command unless it only reads, and its sender must rule out that it blocks.
constexpr bool MayBatch(const Command& command) {
  if (command.Has(kReadsIfFresh)) return true;
  constexpr auto kExcluded = kBlocking | kAllKeys | kPubSub | kMayWrite | kInternal | kNeedsLoop;
  return command.handler != nullptr && command.session == nullptr &&
         (command.flags & kExcluded) == 0 && !IsScript(command);
}

struct ShardAddress {
  raft::NodeId node = raft::kNobody;  // kNobody is this node.
  uint32_t shard = 0;                 // Commands for another node find their shard there.

  bool remote() const { return node != raft::kNobody; }
  bool operator==(const ShardAddress&) const = default;
};

enum class BatchPart : uint8_t {
  kCommands,
  kResults,
  kWriteResults,  // Results that a congested link must not discard. They arrive as kResults.
};

// Which replies a sender would rather take from its own replica (replica_read.h).
enum class ReplicaUse : uint8_t { kNever, kIfCheaper, kAcrossZones, kAlways };

// What a leader has seen when it ran a read.
struct ReadVoucher {
  raft::NodeId replica = raft::kNobody;  // The one that may repeat the read.
  raft::Term term = 0;
  raft::Index written = 0;  // None of its keys has changed after this entry,
  raft::Index commit = 0;   // up to this one.
  int64_t wall_ms = 0;

  static auto Fields(auto& self) {
    return std::tie(self.replica, self.term, self.written, self.commit, self.wall_ms);
  }
};

// Carries batches between shards.
class CommandBatchTransport {
 public:
  virtual ~CommandBatchTransport() = default;
  // Where the partition's leader is, as far as this shard knows. With `local`, or without a known
  // leader, it is the partition's shard on this node.
  virtual ShardAddress Locate(uint32_t partition, bool local) const = 0;
  // It may swap `bytes` with a spare buffer, and never delivers them before it returns. Returns
  // false if they have certainly not been sent.
  virtual bool Send(ShardAddress to, BatchPart part, std::string& bytes) = 0;
  virtual ReplicaUse ReplicaUseFor(raft::NodeId /*leader*/) const { return ReplicaUse::kNever; }
};

// Both parts begin with it. All numbers are little-endian.
//   node u64 | shard u16 | slot u32 | serial u64
struct CommandBatchHeader {
  ShardAddress sender;
  uint32_t slot = 0;  // With `serial`, it identifies the batch at its sender.
  uint64_t serial = 0;
};
void PutBatchHeader(const CommandBatchHeader& header, std::string& out);
CommandBatchHeader TakeBatchHeader(base::Reader& in);

enum class BatchWants : uint8_t {
  kReplies,
  kRepliesAndAges,
  kAges,             // The commands do not run.
  kRepeatedReplies,  // From this node's replica, under a voucher. It never leaves the node.
};

// How a batch is to serve one client.
struct BatchService {
  BatchWants wants = BatchWants::kReplies;
  ReplicaUse replica_use = ReplicaUse::kNever;
  bool downloads = false;    // See Caller.
  ReadVoucher voucher = {};  // With kRepeatedReplies.
};

struct BatchCommand {
  uint32_t index = 0;  // Its position in the sender's batch.
  uint32_t partition = 0;
  int database = 0;
  std::string_view raw = {};            // A RESP array of bulk strings.
  discovery::SlotEpoch slot_epoch = 0;  // See Caller.
};

// The commands:  header | (caller | command)*
//   caller:   255 u8 | client u64 | RESP version u8 | stale u8 | touches u8 | any_slot u8 |
//             replica use << 4 | downloads << 3 | wants u8 | voucher, with kRepeatedReplies
//   command:  database (database_field.h) | partition u16 | slot epoch u32 | index u32 |
//             size u32 | raw
void PutBatchCaller(const Caller& caller, const BatchService& service, std::string& out);
void PutBatchCommand(const BatchCommand& command, std::string& out);

// These read untrusted bytes, and make `in` fail if they are malformed.
bool IsAtBatchCaller(base::Reader in);
BatchService TakeBatchCaller(base::Reader& in, Caller& caller);
BatchCommand TakeBatchCommand(base::Reader& in);

struct BatchResult {
  enum class Status : uint8_t {
    kRan,
    kDeclined,     // It would have to wait, or follows a command that would.
    kSkipped,      // It has not run, because the replies are too large already.
    kNotExecuted,  // See Outcome for these two. The reply is an error.
    kUnknown,
    kVouched,  // It has run. The reply is a ReadVoucher.
  };

  uint32_t index = 0;
  Status status = Status::kRan;
  uint32_t term = 0;        // Its low bits.
  raft::Index written = 0;  // None of its keys has changed after this entry,
  uint32_t age_ms = 0;      // nor for at least this long.
  std::string_view reply = {};
};

// The results:  header | (index u32 | status u8 | term u32 | written u64 | age_ms u32 | size u32 |
//                         reply)*
// BeginBatchResult returns an offset. Append the reply, and then call EndBatchResult.
// A reply of kUnsizedResultBytes or more must be the last of its message.
inline constexpr size_t kUnsizedResultBytes = UINT32_MAX;
size_t BeginBatchResult(std::string& out);
void EndBatchResult(const BatchResult& result, size_t offset, std::string& out);
void PutBatchResult(const BatchResult& result, std::string& out);
std::optional<BatchResult> TakeBatchResult(base::Reader& in);  // nullopt if none follows.

}  // namespace server
