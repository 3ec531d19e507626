#include "server/shard/script_host.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/clock.h"
#include "server/commands/observing/auditing.h"
#include "server/platform/logging/logging.h"

namespace server {
namespace {

constexpr int64_t kRemoteKillMsMax = 3000;
constexpr uint64_t kReportAfterMs = 100;

}  // namespace

void Interrupts::Post(std::function<void()> task) {
  {
    const std::lock_guard lock(mutex_);
    tasks_.push_back(std::move(task));
    has_tasks_ = true;
  }
  posted_.notify_one();
  mailbox_.Post([this] { RunPending(); });
}

void Interrupts::RunWithin(std::chrono::milliseconds limit) {
  std::unique_lock lock(mutex_);
  posted_.wait_for(lock, limit, [this] { return !tasks_.empty(); });
  const std::vector<std::function<void()>> tasks = std::exchange(tasks_, {});
  has_tasks_ = false;
  lock.unlock();
  for (const std::function<void()>& task : tasks) task();
}

scripting::Engine& ScriptHost::engine() {
  scripting::Host* host = this;
  if (!engine_)
    engine_ = std::make_unique<scripting::Engine>(shared().library, shared().functions, host);
  return *engine_;
}

void ScriptHost::KillScript(scripting::Kind kind, std::function<void(std::string)> done) {
  BusyScripts& scripts = loop_.state().counters.scripts;
  const auto remote = scripts.PickRemote(kind, loop_.monotonic_ms());
  if (remote && loop_.settings().forwards() && !shared().long_scripts.Find(kind)) {
    const BusyScripts::Report script = *scripts.Find(*remote, loop_.monotonic_ms());
    if (script.kind != kind && !script.written)
      return done(std::string(scripting::BusyError(script.kind)));
    if (!script.written) scripts.RequestKill(*remote);
    return AwaitRemoteKill(*remote, kRemoteKillMsMax, done);
  }
  shared().long_scripts.Kill(kind, [&group = loop_.group(), caller = loop_.index(),
                                    done = std::move(done)](std::string_view error) {
    group.On(caller, [done, error = std::string(error)](Shard&) { done(error); });
  });
}

// The reply waits for the script's end, so that the client's next command does not get BUSY. A
// script that catches the error may not end.
void ScriptHost::AwaitRemoteKill(const BusyScripts::Id& id, int64_t left_ms,
                                 const std::function<void(std::string)>& done) {
  constexpr int64_t kPollMs = 10;
  const BusyScripts::Report script = loop_.state()
                                         .counters.scripts.Find(id, loop_.monotonic_ms())
                                         .value_or(BusyScripts::Report{.ended = true});
  if (script.killed && (script.ended || left_ms <= 0)) return done("");
  if (script.ended) return done(std::string(scripting::kNotBusy));
  if (script.written) return done(std::string(scripting::kUnkillable));
  if (left_ms <= 0) return done("ERR The node that runs the script does not answer");
  loop_.After(kPollMs, [=, this] { AwaitRemoteKill(id, left_ms - kPollMs, done); });
}

void ScriptHost::OnCommand(const Command& command, Args args, int database) {
  interrupts_.RunPending();
  if (context_.state.monitored()) [[unlikely]]
    context_.services.clients.ShowToMonitors(command, args, database, "lua");
}

bool ScriptHost::RunInSession(const Command& command, Args args, const acl::User* user,
                              int& database, resp::Writer& reply) {
  const auto runs_for_cluster_client = [](const auto& host) {
    const Request* running = host->partition().execution().running();
    return running != nullptr && running->caller.redirects;
  };
  session_.origin.redis_cluster =
      loop_.settings().redis_cluster_port != 0 &&
      std::ranges::any_of(context_.hosts.all(), runs_for_cluster_client);
  runs_session_command_ = true;
  session_.login.rights = acl::UserPtr(acl::UserPtr(), user);  // The running call owns it.
  const bool ran = session_.Run(command, args, database, reply);
  session_.login.rights = nullptr;
  runs_session_command_ = false;
  return ran;
}

bool ScriptHost::OnProgress(const scripting::Run& run) {
  constexpr uint64_t kServeEveryMs = 5;
  interrupts_.RunPending();
  const uint64_t now_ms = base::ReadMonotonicNs() / 1'000'000;
  const auto threshold_ms = static_cast<uint64_t>(loop_.settings().busy_reply_threshold);
  if (began_ms_ == 0) {
    began_ms_ = now_ms;
    serve_at_ms_ = now_ms + threshold_ms;
  }
  if (threshold_ms != 0 && now_ms >= serve_at_ms_) {
    if (!std::exchange(loop_.state().busy_with, run.kind)) {
      logging::Warn("slow script: still running after {} ms; {} ends it unless it has written: {}",
                    now_ms - began_ms_,
                    run.kind == scripting::Kind::kScript ? "SCRIPT KILL" : "FUNCTION KILL",
                    run.name);
    }
    serve_while_busy_();
    serve_at_ms_ = now_ms + kServeEveryMs;
  }
  const bool killed =
      shared().long_scripts.OnProgress(static_cast<int>(loop_.index()), run, now_ms);
  const bool over_threshold = loop_.state().busy_with.has_value();
  if (loop_.state().clustered() && (over_threshold || now_ms >= began_ms_ + kReportAfterMs)) {
    report_ = {began_ms_ * loop_.state().shards + loop_.index(), run.kind, over_threshold,
               run.has_written, killed};
    loop_.state().counters.scripts.Update(raft::kNobody, *report_, now_ms);
  }
  return killed;
}

void ScriptHost::OnEnded() {
  began_ms_ = 0;
  loop_.state().busy_with.reset();
  shared().long_scripts.Ended(static_cast<int>(loop_.index()));
  if (!report_) return;
  // This travels ahead of the script's reply, so that its client's next command does not get BUSY.
  report_->ended = true;
  loop_.state().counters.scripts.Update(raft::kNobody, *report_,
                                        base::ReadMonotonicNs() / 1'000'000);
  const std::string payload = '\0' + BusyScripts::Encode(*std::exchange(report_, std::nullopt));
  for (const ClusterNode& node : loop_.state().topology->nodes) {
    if (node.id != loop_.state().topology->self) peers_.Send(node.id, PeerFrame::kBusy, payload);
  }
}

void ScriptHost::OnDenied(acl::Denial denial) {
  const Command* const command =
      denial.reason == acl::Denied::kCommand ? FindCommand(denial.object) : nullptr;
  if (command != nullptr && IsAudited(*command)) {
    const std::string_view args[] = {command->name};
    AuditEntry entry = commands::AuditEntryOf(context_.state, nullptr, *command, args);
    entry.kind = AuditEntry::kRefusal;
    entry.user = denial.user.substr(0, UserUsages::kNameBytesMax);
    entry.outcome = "NOPERM";
    context_.state.counters.audit.Add(std::move(entry));
  }
  denial.at_ms = context_.services.wall_ms();
  ++context_.state.counters.denials[static_cast<size_t>(denial.reason)];
  context_.services.users.Note(std::move(denial));
}

void ScriptHost::Log(scripting::LogLevel level, std::string_view text) {
  static constexpr std::array kLevels = {logging::Level::kDebug, logging::Level::kDebug,
                                         logging::Level::kInfo, logging::Level::kWarn};
  logging::Write(kLevels[static_cast<size_t>(level)], "script: {}", text);
}

}  // namespace server
