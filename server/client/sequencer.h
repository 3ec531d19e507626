// Makes a session's commands take effect in order although they go different ways
// (docs/internals/sessions.md).
//
// A partition keeps the order of the calls that it is sent. Every other command waits here until
// the earlier ones are answered. Plain commands wait together, as a run.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <vector>

#include "server/client/client_writes.h"
#include "server/client/replies.h"
#include "server/transaction/pipelines/command_run.h"

namespace server {

class Sequencer {
 public:
  Sequencer(const SessionContext& context, Session& session, SessionStatus& status,
            Replies& replies, ClientWrites& writes)
      : context_(context), session_(session), status_(status), replies_(replies), writes_(writes) {}

  // No command waits here, and none runs that later ones must wait for.
  bool idle() const { return waiting_.empty() && exclusive_ == 0 && !AwaitsMisrouted(); }
  // Whether the order holds across partitions: pipeline-order connection.
  bool orders_all() const;

  // Returns true if the next command may go straight to its partition, and assumes that it does.
  bool Pass(uint32_t partition, bool stale);
  // Whether a call could follow the earlier calls at once, while a run would wait for their
  // replies.
  bool PrefersCall(uint32_t partition) const;
  // Begins a unit of the last run or of a new one, and reserves its reply. The caller adds its
  // commands, which take about `bytes`. For `stale` see Caller.
  CommandRun& BeginUnit(const Command& command, bool stale, size_t bytes);
  // The command's reply must be reserved, unless it blocks.
  void Add(const Destination& to, Deferred command);

  // Starts what need not wait any more. No command of this thread may be running.
  void Continue(bool output_is_full);

 private:
  struct WaitingCall {
    Destination to = {};
    Deferred command = {};
    bool alone = false;  // It has failed to run as a part of a pipeline of scripts.
  };
  struct Waiting {
    RunPtr run = nullptr;  // Null for a call.
    bool begun = false;
    uint64_t last_reservation = 0;
    WaitingCall call = {};

    bool takes_units() const;
  };

  // Whether earlier calls may come back, and would then have to run before the next command.
  bool AwaitsMisrouted() const {
    return sent_ != 0 && (!misrouted_.empty() || sent_version_ != map().version());
  }
  const discovery::PartitionMap& map() const { return context_.state.partition_map; }
  bool FollowMap(WaitingCall& call);
  void Send(WaitingCall call);
  void OnMisrouted(uint64_t number, WaitingCall call);
  void ResendMisrouted();
  bool HasEarlier(size_t own_reservations) const;
  bool MayStart(const Destination& to, bool stale, size_t own_reservations);
  void ReserveInRun(bool stale);
  void StartRound(Waiting& first);
  void OnRoundEnded();
  WaitingCall TakeFirstCall();
  void PutBack(WaitingCall call);
  void Start(WaitingCall call);
  void StartAcross(Deferred command);
  void StartScript(WaitingCall script);
  bool MayPipeline(const WaitingCall& script) const;
  void StartScripts(WaitingCall first);
  void OnScriptsEnded(std::vector<WaitingCall> scripts, Outcome outcome);

  const SessionContext& context_;
  Session& session_;
  SessionStatus& status_;
  Replies& replies_;
  ClientWrites& writes_;
  std::list<Waiting> waiting_;  // A run stays the first until it is complete.
  std::list<Waiting> spare_;    // At most one, which saves the next run an allocation.
  size_t reserved_ = 0;         // The awaited replies that belong to waiting_.
  size_t exclusive_ = 0;        // Running commands that all later ones must wait for.
  size_t plain_calls_ = 0;      // The last calls, as far as a run could have held them.
  uint32_t partition_ = 0;      // Of the other unanswered commands, if orders_all().

  // The calls that one partition has been sent, other than blocking ones. A partition whose slots
  // have changed returns a call and all later ones.
  size_t sent_ = 0;            // Those without a reply, and those in misrouted_.
  uint64_t sent_version_ = 0;  // Of the map that has routed them.
  uint64_t last_sent_ = 0;
  std::map<uint64_t, WaitingCall> misrouted_;  // In the order in which they were sent.
  std::unique_ptr<Outcome> map_error_;         // The next map has not come in time.
};

}  // namespace server
