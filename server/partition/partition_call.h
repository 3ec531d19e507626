// What a client asks of one partition: a command, or a whole transaction. It owns all that it
// needs, so it can wait, go to another shard, or travel to another node.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/partition/deferred.h"

namespace server {

// The client's side of a transaction that runs on the thread of its connection: there all commands
// run in their order, also those that concern the session or the node (SELECT, CONFIG SET).
class TransactionSession {
 public:
  virtual ~TransactionSession() = default;
  // True: the session has answered the step, which does not run on the partition.
  virtual bool Take(size_t step, const std::vector<std::string>& args, resp::Writer& reply) = 0;
  // Sets what earlier commands may have changed: the database, the user, what is tracked.
  virtual void Complete(Request& request) const = 0;
};

// What a node with cluster-standalone adds to a call that it forwards. Needs call format 2.
struct CallOrigin {
  raft::Term term = 0;  // The call runs in this term only, and a write gets a receipt. 0: neither.
  uint64_t client = 0;
  uint64_t waited_ms = 0;  // How long a blocking command has waited already.
  bool touches = true;
  bool tracks = false;   // CLIENT TRACKING covers this call.
  bool no_loop = false;  // See TrackingClient.
  bool operator==(const CallOrigin&) const = default;
};

// Replies to a call with an origin may start with one of these bytes, as no RESP reply does.
inline constexpr char kOwnErrorMark = 1;  // The command ran and returned the error that follows.
inline constexpr char kResolvedMark = 2;  // It has blocked; the encoded call to repeat follows.

struct PartitionCall {
  struct Step {
    const Command* command = nullptr;  // Null: what a transaction answers here is known: `reply`.
    std::vector<std::string> args;
    int database = 0;
    std::string reply;
    bool operator==(const Step&) const = default;
  };
  std::vector<Step> steps;   // One, unless it is a transaction. See WatchStep() for conditions.
  bool transaction = false;  // All steps run in one turn, and their replies form one array.
  bool stale = false;        // READONLY: a follower may answer.
  bool any_slot = false;     // See Request. Not encoded: it holds for every forwarded call.
  int resp_version = 2;
  std::optional<CallOrigin> origin;
  ReceiptKey receipt;  // Set by the receiving node.
  // Monotonic time from which a blocking command's timeout counts, if not from when it runs.
  std::optional<int64_t> began_ms;
  // See Request. Other nodes learn of these three through CallOrigin only.
  uint64_t client = 0;
  std::shared_ptr<const Tracker> tracker = nullptr;
  bool touches = true;
  // Whose rights count for what scripts do; empty and null: he may do everything. The name travels,
  // and `rights` are what the receiving node knows of it.
  std::string user;
  std::shared_ptr<const acl::User> rights;
  // Null where the connection belongs to another thread or node.
  std::shared_ptr<TransactionSession> session = nullptr;
  bool operator==(const PartitionCall&) const = default;

  // What admission has to allow for all of it: the most demanding command. Null: it has none.
  const Command* strictest() const;
  size_t bytes() const;  // Of memory, about.
};

PartitionCall CallOf(const Command& command, std::span<const std::string_view> args, int database,
                     int resp_version);

// Watches a key, for whichever node's client. In a transaction it is a condition and has no reply:
// `reply` is what it had by itself before, and unless the key has not changed since, nothing runs
// and the answer is a null array.
PartitionCall::Step WatchStep(int database, std::string key, std::string reply);

// How many replicas beside the leader hold the log up to `index`, for WAIT; 0: up to the last
// write. The reply is an array: that number, and the index.
PartitionCall ReplicasCall(raft::Index index);

// Makes the leader refuse all earlier calls of the sender in this term, and gets a receipt.
PartitionCall FenceCall();

// Makes a blocking command that is repeated use KeyWait::resolved, if there is one.
void UseResolvedArguments(Deferred& command);

// Tells another node of a script that a client has loaded (SCRIPT LOAD), or without a source that
// all are to be forgotten (SCRIPT FLUSH). It is for the node, so it is not to be run. A version
// that does not know it answers kUnknownCallError.
PartitionCall ScriptCall(std::optional<std::string_view> source);
bool IsScriptCall(const PartitionCall& call);

// In the partition's turn, once it has been admitted. Appends the reply to `out`.
// `block`: set where a call of one step may wait for keys; see Call::Block.
Gate Run(const PartitionCall& call, Partition& partition, std::string& out,
         BlockRequest* block = nullptr);

// To run where and when the partition's leader is there; `answer` is the caller's to set.
// `slot` is for MOVED.
Deferred DeferredOf(PartitionCall call, uint16_t slot);

// The bytes that go to another node; see partition_call.cc. Decode: nullopt for what is malformed,
// or for a command that this version does not have; bytes from outside, so nothing is asserted.
void Encode(const PartitionCall& call, const std::optional<CallOrigin>& origin, std::string& out);
inline void Encode(const PartitionCall& call, std::string& out) { Encode(call, call.origin, out); }
std::optional<PartitionCall> DecodePartitionCall(std::string_view bytes);

}  // namespace server
