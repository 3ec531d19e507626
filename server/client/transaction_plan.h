// Decides where each command of a transaction runs.
//
// The commands on keys run atomically, in their partition or through a coordinator. The others,
// such as SELECT, CONFIG SET and INFO, run in the session. On a single server with one thread, the
// two kinds are interleaved as the client sent them. Elsewhere the partition would have to wait for
// another thread or node, so the session commands that prepare for the keys run first, and the rest
// run last. That also holds wherever a session command takes several event loop iterations, as
// FT.SEARCH does. A query runs first if it must not see the transaction's writes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/client/key_commands.h"

namespace server {

inline bool IsQuery(const QueuedCommand& queued) {
  return queued.command->Has(kRead) && queued.command->Has(kNeedsLoop);
}

class TransactionPlan {
 public:
  // With `publishes_on_partition`, PUBLISH counts as a command on keys.
  TransactionPlan(const ShardState& state, std::vector<QueuedCommand> commands,
                  bool publishes_on_partition);

  // Sets destination() and the order of the steps, or returns the error for the client.
  std::string_view Route(const KeyCommands& keys, KeyScope scope,
                         const std::vector<WatchedKey>& watched);
  const Destination& destination() const { return to_; }

  size_t size() const { return commands_.size(); }
  QueuedCommand& operator[](size_t step) { return commands_[step]; }
  const QueuedCommand& operator[](size_t step) const { return commands_[step]; }
  std::vector<QueuedCommand>& commands() { return commands_; }
  bool IsInSession(size_t step) const;
  // Whether any session command, or that of the step, runs before the partition's part.
  bool prepares() const { return !runs_first_.empty(); }
  bool RunsFirst(size_t step) const { return step < runs_first_.size() && runs_first_[step]; }
  // The command on keys that demands the most of admission, or null.
  const Command* Strictest() const;

  bool has_keys() const { return has_keys_; }
  bool uses_session() const { return uses_session_; }
  bool interleaved() const { return interleaved_; }

 private:
  bool IsOnKeys(const QueuedCommand& queued) const;
  // Fills `runs_first_`. Returns false if a session command can run neither first nor last.
  bool OrderSessionSteps();

  const ShardState& state_;
  std::vector<QueuedCommand> commands_;
  std::vector<bool> runs_first_;  // By step, up to the last one that does.
  Destination to_;
  const bool publishes_on_partition_;
  bool has_keys_ = false;
  const bool interleaved_;
  bool uses_session_ = false;
};

// The error of an EXEC that was refused with `error`.
std::string ExecAbortError(std::string_view error);
// The reply to EXEC if the whole transaction has failed.
std::string ExecAbortReply(const Outcome& failure);

}  // namespace server
