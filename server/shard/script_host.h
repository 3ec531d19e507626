// The scripting engine of a shard, and the services that running scripts use.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/client/script_session.h"
#include "server/platform/io/mailbox.h"
#include "server/scripting/engine.h"
#include "server/scripting/host.h"
#include "server/shard/peers/call_sender.h"

namespace server {

// Tasks that a shard runs even in the middle of a script, because a script on another shard waits
// for them. Without that, two scripts that both call INFO would wait for each other. A task must
// not change keys, sessions or replicas.
class Interrupts {
 public:
  explicit Interrupts(Mailbox& mailbox) : mailbox_(mailbox) {}

  // Any thread may call it. A shard without a script runs the task from its mailbox.
  void Post(std::function<void()> task);

  // For the shard's own thread.
  void RunPending() {
    if (has_tasks_.load(std::memory_order_relaxed)) [[unlikely]]
      RunWithin({});
  }
  // Waits up to `limit` for a task, and runs all that are there.
  void RunWithin(std::chrono::milliseconds limit);

 private:
  Mailbox& mailbox_;
  std::mutex mutex_;
  std::condition_variable posted_;
  std::vector<std::function<void()>> tasks_;
  std::atomic<bool> has_tasks_ = false;  // Spares scripts the mutex.
};

class ScriptHost final : public ScriptsApi, private scripting::Host {
 public:
  // `serve_while_busy` is called regularly during a script that exceeds busy-reply-threshold.
  ScriptHost(ShardLoop& loop, const SessionContext& context, CallSender& call_sender, Peers& peers,
             std::function<void()> serve_while_busy)
      : loop_(loop),
        context_(context),
        call_sender_(call_sender),
        peers_(peers),
        serve_while_busy_(std::move(serve_while_busy)),
        session_(context),
        interrupts_(loop.mailbox()) {}

  scripting::Engine& engine() override;
  // Null until the first script or function is used.
  const scripting::Engine* started_engine() const { return engine_.get(); }
  SharedScripts& shared() override { return loop_.shared().scripts; }
  void KillScript(scripting::Kind kind, std::function<void(std::string)> done) override;
  void ShareScript(std::optional<std::string_view> source, std::function<void()> done) override {
    call_sender_.ShareScript(source, std::move(done));
  }

  Interrupts& interrupts() { return interrupts_; }
  // Whether a script is waiting for a command such as INFO.
  bool runs_session_command() const { return runs_session_command_; }

 private:
  const CommandNames& command_names() const override { return context_.state.command_names; }
  void OnCommand(const Command& command, Args args, int database) override;
  void OnRejected(const Command* command, std::string_view error) override {
    context_.stats.OnNestedRejected(command, error);
  }
  bool RunInSession(const Command& command, Args args, const acl::User* user, int& database,
                    resp::Writer& reply) override;
  bool OnProgress(const scripting::Run& run) override;
  void OnEnded() override;
  void OnDenied(acl::Denial denial) override;
  void Log(scripting::LogLevel level, std::string_view text) override;

  void AwaitRemoteKill(const BusyScripts::Id& id, int64_t left_ms,
                       const std::function<void(std::string)>& done);

  ShardLoop& loop_;
  const SessionContext& context_;
  CallSender& call_sender_;
  Peers& peers_;
  const std::function<void()> serve_while_busy_;
  ScriptSession session_;
  Interrupts interrupts_;
  bool runs_session_command_ = false;
  std::unique_ptr<scripting::Engine> engine_;
  uint64_t began_ms_ = 0;     // When the running script was first seen to take long, or 0.
  uint64_t serve_at_ms_ = 0;  // When the other clients are served next.
  std::optional<BusyScripts::Report> report_;  // Set once the other nodes may hear of the script.
};

}  // namespace server
