// Runs the commands of a session that touch no keys, such as PING, SELECT and CONFIG SET.
#pragma once

#include <functional>

#include "server/client/replies.h"

namespace server {

class SessionCommands {
 public:
  SessionCommands(const SessionContext& context, Session& session, SessionStatus& status,
                  Replies& replies)
      : context_(context), session_(session), status_(status), replies_(replies) {}

  void Run(const Command& command, Args args);
  // Runs a command of a transaction. `done` gets the reply, at once or later.
  void RunQueued(const QueuedCommand& queued, const Replies::Answer& done);
  // Implements Session::Defer for the command that is running.
  Replies::Answer Defer();
  OnOutcome DeferOutcome();

  // The running command has completed or reserved its reply by other means.
  void OnAnswered() { unanswered_ = nullptr; }

 private:
  std::function<void()> TimeQuery(const Command& command, Args args);

  const SessionContext& context_;
  Session& session_;
  SessionStatus& status_;
  Replies& replies_;
  const Command* unanswered_ = nullptr;  // The command in Run, until it defers its reply.
  std::function<void()> stop_timer_;     // Set if `unanswered_` is a query.
  Replies::Answer queued_answer_;        // Of the command in RunQueued, until it defers its reply.
};

}  // namespace server
