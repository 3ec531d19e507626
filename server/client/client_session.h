// One client as a state machine: bytes and late replies go in, bytes come out. It has no socket, no
// event loop and no shard, and takes the time from ShardState (docs/internals/sessions.md).
//
// After SessionOwner::OnActive, the owner sends what Take returns and then calls Continue. Inside
// SessionOwner::OnClosed it calls Take for the last time.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "server/client/flow_control.h"
#include "server/client/pipeline.h"
#include "server/client/request_timer.h"
#include "server/client/usage_account.h"

namespace server {

class ClientSession final : public Session {
 public:
  struct Identity {
    uint64_t id;
    ClientAddress address;
    ClientOrigin origin;
  };
  struct Output {
    std::string_view bytes;  // Valid until the next call. Report what was sent with OnSent.
    bool close = false;      // Disconnect after one attempt to send them.
    bool continues = false;  // Take has more at once when they are sent.
  };

  ClientSession(const SessionContext& context, Identity identity);
  ~ClientSession() override;

  // Runs the commands in `bytes`, and copies what cannot run yet. The clock must have been read
  // after the bytes were; see Partition::Admit.
  void Receive(std::string_view bytes);
  // The client sends no more. It still gets the replies to what it has sent, unless a command
  // blocks.
  void OnInputEnded();
  // The client gets no more replies. The commands that it has sent still run.
  void OnOutputFailed();
  void OnGateOpened(uint64_t now_ns);
  void OnGatesFailed(const GateError& error);

  // During `work`, replies are written into `spare`, unless earlier ones are still buffered. It is
  // empty before and afterwards, but may have been exchanged for the session's own buffer.
  void WithOutputBuffer(std::string& spare, base::FunctionRef<void()> work);
  Output Take();
  void OnSent(size_t size);
  // The socket has not taken all output. Take returns no bytes until the rest has been sent.
  void OnSocketFull();
  std::string_view rest() const { return flow_.stalled().front(); }  // Its next part.
  void OnRestSent(size_t size);
  void CountSent(size_t size);  // For SessionOwner::SendNow. OnSent and OnRestSent call it too.
  // Runs the commands that can stop waiting. If has_backlog(), read the clock first.
  void Continue();
  void Resume() { status_.Activate(); }  // After SessionOwner::OnYielded.
  void RunSlice();                       // After RunQueue::Pop. Read the clock first.
  bool wants_input();

  // Checks timeouts and invariants. `unacknowledged` is the output that the socket still holds.
  void OnSecond(size_t unacknowledged);
  void SettleUsage() { account_.Settle(); }                      // OnSecond does it too.
  void OnUsersChanged(const acl::Users& before, bool reloaded);  // See ApplyUsers.
  void OnPauseEnded();
  // For a shutdown: closes after the next reply, when the client is least likely to be sending.
  void CloseWhenAnswered() { close_when_answered_ = true; }

  const SessionStatus& status() const { return status_; }
  bool running() const { return running_; }
  bool sending() const { return !flow_.stalled().empty(); }  // There is a rest().
  bool has_backlog() const { return backlog_; }
  bool owes_replies() const;
  // All commands have run, and their replies may leave.
  bool is_answered() const { return !backlog_ && !replies_.queue().waits(); }
  // With `unsent_values`, a value that is sent from its key counts as if it were copied. Otherwise
  // only what it has preserved counts, and only a share of the output that others hold too.
  size_t memory_bytes(bool unsent_values = true) const;
  size_t pinned_bytes() const { return replies_.queue().PinnedBytes(); }
  // Estimates the memory that the session frees once its commands are answered and it is idle.
  size_t traffic_bytes() const;
  // Describes a broken invariant; empty if all hold. No command may be running.
  std::string_view BrokenInvariant() const;

  // Session
  void Push(std::string_view message) override { replies_.Push(message, running_); }
  void PushShared(const std::shared_ptr<const std::string>& message) override {
    replies_.Push(message);
  }
  Replies::Answer Defer() override { return dispatcher_.session_commands().Defer(); }
  OnOutcome DeferOutcome() override { return dispatcher_.session_commands().DeferOutcome(); }
  void Exec(SessionCall& call) override;
  void Watch(SessionCall& call) override;
  void Wait(SessionCall& call, const WaitGoal& goal) override;
  void Close() override { status_.Close(); }
  void CloseAfterReply() override { status_.CloseAfterReply(); }
  Activity activity() const override;
  RecentUsage recent_usage() const override {
    return account_.Recent(context_.state.time.monotonic_ms);
  }

 private:
  void OnUserChanged() override { account_.SwitchTo(login.user); }
  bool MayRun() { return !status_.ended() && flow_.MayRunMore(); }
  void RunCommands(bool has_slice = false);
  void ContinueSequencer();
  bool HasInputToFinish() const;

  const SessionContext& context_;
  SessionStatus status_;
  Replies replies_;
  FlowControl flow_;
  Dispatcher dispatcher_;
  Pipeline pipeline_;
  RequestTimer timer_;
  uint64_t gated_since_ns_ = 0;  // 0 unless the first reply has a waiter at its gate.
  RunQueue::Share share_;
  bool running_ = false;
  bool backlog_ = false;  // The input may hold complete commands.
  bool output_failed_ = false;
  bool close_when_answered_ = false;
  UsageAccount account_{context_.state.counters.usages, *this, context_.state.time.monotonic_ms};
};

}  // namespace server
