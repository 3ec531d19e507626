// A command or transaction for one partition. It owns its data, so it can wait or move to another
// shard or node.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <variant>
#include <vector>

#include "base/packed_strings.h"
#include "resp/writer.h"
#include "server/partition/execution/deferred.h"
#include "server/partition/execution/receipts.h"
#include "server/partition/execution/request.h"

namespace server {

// The session's side of a transaction that runs on its connection's thread. All commands then run
// in order, including session and node commands such as SELECT and CONFIG SET.
class TransactionSession {
 public:
  virtual ~TransactionSession() = default;
  // True: the session has answered the step, which does not run on the partition.
  virtual bool Take(size_t step, const base::PackedStrings& args, resp::Writer& reply) = 0;
  // Fills in the database, user and tracker, which earlier commands may have changed.
  virtual void Complete(Request& request) const = 0;
  // Whether the step may run again after an undo. CONFIG SET, for example, cannot be taken back.
  virtual bool MayRepeat(size_t step) const = 0;
  virtual bool SelectsDatabase(size_t step) const = 0;
  virtual void Rewind() = 0;  // After an undo of all steps.
};

// The data that a node adds to a forwarded call for receipts, tracking and transactions.
struct CallOrigin {
  raft::Term term = 0;  // The call runs in this term only, and a write gets a receipt. 0: neither.
  uint64_t client = 0;
  uint64_t waited_ms = 0;  // How long a blocking command has waited already.
  bool touches = true;
  bool tracks = false;       // CLIENT TRACKING covers this call.
  bool no_loop = false;      // See TrackingClient.
  bool only_client = false;  // The fields above are left out, except for `client`.
  uint64_t room_bytes = 0;   // See ReplyRoom.
  bool operator==(const CallOrigin&) const = default;
};

// The terms of the steps that are no commands. The functions that make those steps explain them.
struct WatchTerms {
  uint64_t token = 0;
  bool is_owned = false;  // The sender promises to end the new watch.

  bool operator==(const WatchTerms&) const = default;
  static auto Fields(auto& self) { return std::tie(self.token, self.is_owned); }
};

struct ReplicasTerms {
  raft::Index index = 0;
  uint64_t goal = 0;

  bool operator==(const ReplicasTerms&) const = default;
  static auto Fields(auto& self) { return std::tie(self.index, self.goal); }
};

struct ScriptTerms {
  bool is_evictable = false;  // It came with EVAL, and not with SCRIPT LOAD.

  bool operator==(const ScriptTerms&) const = default;
  static auto Fields(auto& self) { return std::tie(self.is_evictable); }
};

struct PartitionCall {
  struct Step {
    const Command* command = nullptr;  // Null: the step's result is already in `reply`.
    base::PackedStrings args;
    int database = 0;
    std::string reply;
    std::variant<std::monostate, WatchTerms, ReplicasTerms, ScriptTerms> terms = {};
    std::vector<std::string_view> views() const { return args.views(); }
    bool operator==(const Step&) const = default;
  };
  std::vector<Step> steps;   // One, unless it is a transaction. See WatchStep() for conditions.
  bool transaction = false;  // All steps run atomically, and their replies form one array.
  // With `transaction`: the steps are scripts of a pipeline instead. The leader runs one or more of
  // them, in order, and the array has their replies.
  bool pipeline = false;
  bool may_span = false;  // Its scripts may use undeclared keys of any partition; see Savepoint.
  Caller caller;          // Other nodes learn most of it through `origin` only.
  std::optional<CallOrigin> origin;
  ReceiptKey receipt;  // Set by the receiving node.
  // Monotonic time from which a blocking command's timeout counts, if not from when it runs.
  std::optional<int64_t> began_ms;
  std::string user;  // The name by which the receiving node looks up Caller::rights.
  // Null where the connection belongs to another thread or node.
  std::shared_ptr<TransactionSession> session = nullptr;
  bool operator==(const PartitionCall&) const = default;

  // Returns the command with the strictest admission rules, or null if there is no command.
  const Command* strictest() const;
  bool may_write() const { return (strictest()->flags & (kWrite | kMayWrite)) != 0; }
  bool has_script() const;
  // Whether it needs a ReplyRoom: its reply may hold stored values, and it is no single read, whose
  // reply the client's node could drop.
  bool returns_values() const;
  size_t bytes() const;  // Estimates its memory use.
};

// The command with the stricter admission rules. Either may be null.
const Command* StricterOf(const Command* first, const Command* second);

PartitionCall CallOf(const Command& command, std::span<const std::string_view> args, int database,
                     int resp_version);
// Completes a call that has its steps. `may_span` applies if it has a script.
void SetCaller(PartitionCall& call, Caller caller, bool may_span);

// A call of a peer command whose one argument is a message.
PartitionCall PeerCallOf(const Command& command, std::string_view message);

// Watches a key for a client of any node, and returns the watch's token. With a token in `terms`,
// it returns that again, or 0 if the key has changed.
//
// In a transaction the step is a condition without a reply. If the key has changed since the token
// was given, the transaction does not run and returns a null array.
PartitionCall::Step WatchStep(int database, std::string_view key, WatchTerms terms);

// Parses the result of a WatchStep. Returns the invalid token 0 for any other reply.
uint64_t WatchTokenIn(std::string_view reply);
// Returns nullopt unless the step is a WatchStep.
std::optional<uint64_t> WatchTokenOf(const PartitionCall::Step& step);

// Counts the followers that hold the log up to `index`, for WAIT. Index 0 means the last write. The
// reply is a ReplicaCount. `goal` is the count that a client waits for.
PartitionCall ReplicasCall(raft::Index index, int64_t goal = 0);

// Makes the leader refuse all earlier calls of the sender in this term, and gets a receipt.
PartitionCall BarrierCall();

// Makes a blocking command that is repeated use KeyWait::resolved, if there is one.
void UseResolvedArguments(Deferred& command);

// Propagates SCRIPT LOAD to another node, or SCRIPT FLUSH if there is no source. The call addresses
// the node and must not be passed to Run.
PartitionCall ScriptCall(std::optional<std::string_view> source, ScriptTerms terms = {});
bool IsScriptCall(const PartitionCall& call);

// Runs an admitted call on the partition's thread and fills the empty `outcome`. Pass `block` if a
// single-step call may block; see Call::Block. The call is undone if its reply exceeds a
// `reply_bytes_max` other than 0; see ReplyRoom.
Gate Run(const PartitionCall& call, Partition& partition, Outcome& outcome,
         BlockRequest* block = nullptr, size_t reply_bytes_max = 0);
// The same for a call that has neither an origin nor `may_span`. It appends to `reply`.
Gate RunPlainly(const PartitionCall& call, Partition& partition, std::string& reply);

// Wraps a call for submission to the partition's leader. The caller sets `answer`. `slot` is for
// MOVED.
Deferred DeferredOf(PartitionCall call, uint16_t slot);
// Sets Caller::slot_epoch of the command and of its call, which it copies if that has another one.
void SetSlotEpoch(Deferred& command, discovery::SlotEpoch epoch);

}  // namespace server
