// Makes a session's commands take effect in order although they go to different partitions
// (docs/internals/sessions.md).
//
// A partition keeps the order of the commands that it is sent. Every other command waits here until
// the earlier ones are answered. Plain commands wait together, as a run, and then take effect in
// one step.
#pragma once

#include <cstdint>
#include <list>
#include <string>

#include "server/client/call_options.h"
#include "server/client/client_writes.h"
#include "server/client/replies.h"
#include "server/transaction/command_run.h"

namespace server {

class Sequencer {
 public:
  Sequencer(const SessionContext& context, Session& session, SessionStatus& status,
            Replies& replies, ClientWrites& writes)
      : context_(context), session_(session), status_(status), replies_(replies), writes_(writes) {}

  // No command waits here, and none runs that later ones must wait for.
  bool idle() const { return waiting_.empty() && exclusive_ == 0; }
  // Whether the order holds across partitions: pipeline-order connection.
  bool orders_all() const;

  // Returns true if the next command may go straight to its partition, and assumes that it does.
  bool Pass(uint32_t partition, bool stale);
  // Reserves the command's reply. `slot` may be CommandRun::kSeveralSlots.
  void AddToRun(const Command& command, const resp::Parser::Command& parsed, uint16_t slot);
  // The command's reply must be reserved, unless it blocks.
  void Add(const Destination& to, Deferred command);

  // Starts what need not wait any more. No command of this thread may be running.
  void Continue(bool output_is_full);

 private:
  struct Waiting {
    RunPtr run = nullptr;  // Null for a single command.
    uint64_t reservation = 0;
    bool discards = false;  // By CLIENT REPLY.
    bool begun = false;
    Destination to = {};
    Deferred command = {};

    bool has_reservation() const { return run || !command.wait; }
  };

  bool HasEarlier(size_t own_reservations) const;
  bool MayStart(const Destination& to, bool stale, size_t own_reservations);
  void StartRound(Waiting& first);
  void OnRoundEnded();
  void Start(const Destination& to, Deferred command);
  void StartAcross(Deferred command);
  void StartScript(const Destination& to, Deferred script);

  const SessionContext& context_;
  Session& session_;
  SessionStatus& status_;
  Replies& replies_;
  ClientWrites& writes_;
  std::list<Waiting> waiting_;  // A run stays the first until it is complete.
  size_t reserved_ = 0;         // The awaited replies that belong to waiting_.
  size_t exclusive_ = 0;        // Running commands that all later ones must wait for.
  uint32_t partition_ = 0;      // Of the other unanswered commands, if orders_all().
};

}  // namespace server
