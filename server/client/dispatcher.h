// Checks a command in the order that Redis uses (processCommand in server.c), then runs it or
// queues it for EXEC.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "server/client/key_commands.h"
#include "server/client/session_commands.h"

namespace server {

class Dispatcher {
 public:
  Dispatcher(const SessionContext& context, Session& session, SessionStatus& status,
             Replies& replies)
      : context_(context),
        state_(context.state),
        session_(session),
        status_(status),
        replies_(replies),
        keys_(context, session, status, replies),
        session_commands_(context, session, status, replies) {}

  // Replaces a container such as CONFIG by its subcommand.
  DispatchOutcome Dispatch(PreparedCommand& prepared);
  // Checks the command of an Upload before each step. Returns false after rejecting it, and may
  // hold the session otherwise.
  bool AdmitStep(PreparedCommand& prepared);
  void ReportUploaded(const PreparedCommand& prepared, size_t bytes);  // To MONITOR and COMMANDLOG.
  // `command` is null if it is unknown. Always returns false.
  [[gnu::cold]] bool Reject(const Command* command, std::string_view error);

  KeyCommands& keys() { return keys_; }
  SessionCommands& session_commands() { return session_commands_; }
  // Whether a PUBLISH of this client must now go to the partition's leader, like a write.
  bool PublishesOnPartition() const;

 private:
  bool Admit(PreparedCommand& prepared);
  [[gnu::cold]] bool Redirect(const Command& command);
  void BeforeRareCommand(const Command& command, Args args);
  bool MustWait(const Command& command, Args args);
  bool WaitForNextIteration(const Command& command);
  bool WaitForSubscribers(const Command& command);
  DispatchOutcome PrepareFlush(const Command& command);
  bool BypassesSequencer(const Command& command, Args args) const;
  bool MustDrainBefore(const Command& command) const;
  DispatchOutcome Run(const PreparedCommand& prepared);
  [[gnu::cold]] bool RetractIfNoMemory(const Command& command, size_t begin);
  [[gnu::cold]] DispatchOutcome Postpone();
  DispatchOutcome Enqueue(const Command& command, Args args);
  base::Grant AskToQueue(size_t bytes) const;
  std::string_view RefusalToQueue(const Command& command, Args args);
  void ShowToMonitors(const PreparedCommand& prepared);

  const SessionContext& context_;
  const ShardState& state_;
  Session& session_;
  SessionStatus& status_;
  Replies& replies_;
  KeyCommands keys_;
  SessionCommands session_commands_;
  std::string flush_error_;  // For the postponed flush, like the next.
  std::function<void()> restore_definitions_;
  unsigned backlog_polls_ = 0;
  uint64_t last_migration_ = 0;  // That the paused command has found, or 0.
  bool has_redirected_ = false;
  bool awaits_iteration_ = false;
};

}  // namespace server
