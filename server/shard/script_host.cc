#include "server/shard/script_host.h"

#include <array>

#include "server/call/ticks.h"
#include "server/commands/session/session_call.h"
#include "server/logging/logging.h"
#include "server/node/node.h"
#include "server/shard/shard.h"

namespace server {

ScriptHost::ScriptHost(Shard& shard)
    : shard_(shard), engine_(shard.node().scripts(), shard.node().functions(), this) {}

const CommandNames& ScriptHost::command_names() const { return shard_.command_names(); }

void ScriptHost::OnCommand(const Command& command, std::span<const std::string_view> args,
                           int database) {
  if (shard_.monitored()) [[unlikely]]
    shard_.TellMonitors(command, args, database, "lua");
}

void ScriptHost::OnRejected(const Command* command, std::string_view error) {
  shard_.OnNestedRejected(command, error);
}

bool ScriptHost::RunInSession(const Command& command, std::span<const std::string_view> args,
                              int& database, resp::Writer& reply) {
  session_.database = database;
  session_.resp_version = reply.version();
  session_.deferred = false;
  SessionCall call{command, args, reply, session_, shard_};
  const size_t begin = reply.out().size();
  const uint64_t began = ReadTicks();
  command.session(call);
  if (session_.deferred) return false;
  shard_.OnNested(command, ReadTicks() - began, std::string_view(reply.out()).substr(begin));
  database = session_.database;
  return true;
}

bool ScriptHost::OnGoesOn(const scripting::Run& run) {
  constexpr uint64_t kServiceMs = 5;
  const uint64_t now_ms = Shard::ReadNs() / 1'000'000;
  const auto threshold_ms = static_cast<uint64_t>(shard_.settings().busy_reply_threshold);
  if (began_ms_ == 0) {
    began_ms_ = now_ms;
    serve_at_ms_ = now_ms + threshold_ms;
  }
  if (threshold_ms != 0 && now_ms >= serve_at_ms_) {
    if (!shard_.busy_with()) {
      logging::Warn("slow script: still running after {} ms; {} ends it: {}", now_ms - began_ms_,
                    run.kind == scripting::Kind::kScript ? "SCRIPT KILL" : "FUNCTION KILL",
                    run.name);
    }
    shard_.ServeWhileBusy(run.kind);
    serve_at_ms_ = now_ms + kServiceMs;
  }
  return shard_.node().long_scripts().GoesOn(shard_.index(), run, now_ms);
}

void ScriptHost::OnEnded() {
  began_ms_ = 0;
  shard_.NoLongerBusy();
  shard_.node().long_scripts().Ended(shard_.index());
}

void ScriptHost::OnDenied(acl::Denial denial) {
  denial.at_ms = shard_.wall_ms();
  shard_.users().Note(std::move(denial));
}

void ScriptHost::Log(scripting::LogLevel level, std::string_view text) {
  static constexpr std::array kLevels = {logging::Level::kDebug, logging::Level::kDebug,
                                         logging::Level::kInfo, logging::Level::kWarn};
  logging::Write(kLevels[static_cast<size_t>(level)], "script: {}", text);
}

}  // namespace server
