// Runs a session's commands on keys, in one of three ways: directly if their partition is on this
// shard and ready, in a run if they are plain, and otherwise as a call.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "resp/parser.h"
#include "server/client/client_writes.h"
#include "server/client/replies.h"
#include "server/client/routing.h"
#include "server/client/sequencer.h"
#include "server/partition/execution/partition_call.h"

namespace server {

enum class DispatchOutcome : uint8_t {
  kRan,
  kRejected,
  kQueued,     // For EXEC, which counts it.
  kSubmitted,  // It runs later or elsewhere, and is timed there.
  kPostponed,  // It must be dispatched again when the session is no longer held.
};

// Where the commands on keys go that have arrived together.
struct Spread {
  bool several_partitions = false;
  bool elsewhere = false;  // Some cannot run on this shard.
};

// A parsed command, with what is known about it before and after it runs.
struct PreparedCommand {
  resp::Parser::Command parsed;
  const Command* command = nullptr;  // Null if unknown.
  Destination first;                 // Where the first key lives, if that has been computed.
  PartitionHost* host = nullptr;     // Set if the first key is on this shard,
  storage::HashedKey first_key;      // and then this is its hash.
  DispatchOutcome outcome = DispatchOutcome::kRan;
};

class KeyCommands {
 public:
  KeyCommands(const SessionContext& context, Session& session, SessionStatus& status,
              Replies& replies)
      : context_(context),
        state_(context.state),
        session_(session),
        status_(status),
        replies_(replies),
        sequencer_(context, session, status, replies, writes_) {}

  DispatchOutcome Run(const PreparedCommand& prepared);
  void set_spread(Spread spread) { spread_ = spread; }  // Of the commands that come next.
  Sequencer& sequencer() { return sequencer_; }
  // Runs a transaction of plain commands at once or in a run, and writes or reserves its reply.
  // Returns false if it needs a call instead. It may move the arguments only if it returns true.
  bool TryTransaction(const Command& exec, const Destination& to,
                      std::span<QueuedCommand> commands);

  // For a command in a transaction: sets `to`, or returns the error for the client.
  std::string_view Locate(const Command& command, Args args, Destination& to) const;
  bool MayReadStale(const Command& command) const;
  // Submits a command of this client whose answer is set.
  void Submit(const Destination& to, Deferred command);
  // The same for an internal command on one key. Its reply must be reserved.
  void SubmitStep(const Command& command, Args args, OnOutcome answer);
  // The client has all its replies, so a stale read can no longer overtake one of its commands.
  void OnIdle() { used_leader_ = false; }
  bool used_leader() const { return used_leader_; }
  ClientWrites& writes() { return writes_; }
  void NoteSubmittedToAll(const Command& command);  // For WAIT.
  void OnRightsChanged();                           // Ends a blocked command that they forbid.

 private:
  struct ScriptOptions {
    bool stale;
    bool may_span = false;
  };

  DispatchOutcome RunInOrder(const PreparedCommand& prepared, const Destination& to);
  bool IsWorthRun(uint32_t partition, bool stale) const;
  bool AddToRun(const PreparedCommand& prepared, const Destination& to);
  bool AddToRun(const Command& exec, std::span<const QueuedCommand> commands);
  PartitionHost* HostIfReady(uint32_t partition, const Command& command, bool stale) const;
  void Finish(PartitionHost& host, const Gate& gate, Savepoint* savepoint = nullptr);
  DispatchOutcome RunAt(const PreparedCommand& prepared, const Destination& to);
  bool MayReadFresh(const PreparedCommand& prepared, PartitionHost& host, bool stale) const;
  DispatchOutcome RunScript(const PreparedCommand& prepared, const Destination& to);
  [[gnu::noinline]] DispatchOutcome RunUndoably(const PreparedCommand& prepared,
                                                const Destination& to, PartitionHost& host,
                                                ScriptOptions options);
  Gate Execute(const PreparedCommand& prepared, PartitionHost& host, bool stale,
               resp::Writer& reply);
  [[gnu::noinline]] DispatchOutcome FinishLarge(const PreparedCommand& prepared,
                                                PartitionHost& host, const Gate& gate,
                                                const resp::Writer& reply, std::string_view value);
  DispatchOutcome OnNotAdmitted(const PreparedCommand& prepared, const Destination& to,
                                PartitionHost& host, Admission admission);
  DispatchOutcome Fail(std::string_view error);
  DispatchOutcome RunLater(const PreparedCommand& prepared, const Destination& to);
  DispatchOutcome RunBlocking(const Command& command, Args args, const Destination& to);
  void SubmitBlocking(const Destination& to, const Deferred& command);
  DispatchOutcome RunWithoutKeys(const Command& script, Args args, const Destination& to);
  DispatchOutcome RunByKey(const Command& command, Args args);
  DispatchOutcome RunOnAllPartitions(const Command& command, Args args);
  DispatchOutcome RunAcross(const PreparedCommand& prepared, const Destination& to);
  PartitionCall CallFor(const Command& command, Args args, uint32_t partition) const;
  void NoteSubmitted(const Command& command, uint32_t partition);

  const SessionContext& context_;
  const ShardState& state_;
  Session& session_;
  SessionStatus& status_;
  Replies& replies_;
  ClientWrites writes_{state_.partition_map};
  std::weak_ptr<const PartitionCall> blocking_call_;
  Sequencer sequencer_;
  Spread spread_;
  bool used_leader_ = false;
};

}  // namespace server
