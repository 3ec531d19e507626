#include "server/commands/session/session_server.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "server/api/services.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/call/replies.h"
#include "server/commands/modules.h"
#include "server/commands/observing/memory.h"
#include "server/commands/roles/roles.h"
#include "server/commands/scripts.h"
#include "server/platform/config/settings.h"
#include "server/scripting/long_scripts.h"

namespace server::commands {
namespace {

// The node logs the outcome. A running transaction ends first, or the checkpoint would hold only a
// part of it.
void StartCheckpoint(SessionCall& call, bool with_file) {
  Services& node = call.node;
  const auto start = [&node, with_file] {
    node.persistence.Checkpoint(with_file, [](const std::string&) {});
  };
  call.session.multi.executing ? node.scheduler.Defer(start) : start();
}

// The last argument. Returns nullopt after an error reply.
std::optional<int64_t> ParseWaitTimeout(SessionCall& call) {
  const std::optional<int64_t> timeout_ms = ParseInteger(call.args.back());
  if (timeout_ms && *timeout_ms >= 0) return timeout_ms;
  return call.reply.Fail(timeout_ms ? "ERR timeout is negative"
                                    : "ERR timeout is not an integer or out of range");
}

void CancelSave(SessionCall& call) {
  if (!call.node.persistence.checkpoint_running())
    return call.reply.Error("ERR Background saving is currently not in progress or scheduled");
  call.node.persistence.CancelSave();
  call.reply.Simple("Background saving cancelled");
}

// Returns a partition whose other reachable replicas are no majority.
std::optional<size_t> FindDependentPartition(const Topology& topology) {
  const auto is_up = [&](raft::NodeId id) {
    const ClusterNode* node = topology.Find(id);
    return id != topology.self && node != nullptr && node->connected && !node->suspected &&
           node->unfit != Unfit::kStopping;
  };
  for (size_t id = 0; topology.cluster_enabled && id < topology.partitions.size(); ++id) {
    const std::vector<raft::NodeId>& replicas = topology.partitions[id].replicas;
    if (std::ranges::count(replicas, topology.self) != 0 &&
        2 * std::ranges::count_if(replicas, is_up) <= std::ssize(replicas))
      return id;
  }
  return std::nullopt;
}

}  // namespace

// Reads the clock, because the shard's time has only milliseconds.
void Time(SessionCall& call) {
  const int64_t us = base::ReadUnixMicros();
  call.reply.Array(2);
  call.reply.Bulk(us / 1'000'000);
  call.reply.Bulk(us % 1'000'000);
}

void Wait(SessionCall& call) {
  if (call.node.settings().replicaof)
    return call.reply.Error("ERR WAIT cannot be used with replica instances.");
  const std::optional<int64_t> replicas = ParseInteger(call.args[1]);
  if (!replicas) return call.reply.Error(kNotAnInteger);
  const std::optional<int64_t> timeout_ms = ParseWaitTimeout(call);
  if (timeout_ms) call.session.Wait(call, {.replicas = *replicas, .timeout_ms = *timeout_ms});
}

void WaitAof(SessionCall& call) {
  const std::optional<int64_t> local = ParseInteger(call.args[1]);
  if (!local) return call.reply.Error(kNotAnInteger);
  if (*local != 0 && *local != 1)
    return call.reply.Error("ERR value is out of range, value must between 0 and 1");
  const int64_t replicas = ParseInteger(call.args[2]).value_or(-1);
  if (replicas < 0) return call.reply.Error("ERR value is out of range, must be positive");
  const std::optional<int64_t> timeout_ms = ParseWaitTimeout(call);
  if (!timeout_ms) return;
  const Settings& settings = call.node.settings();
  if (settings.replicaof)
    return call.reply.Error("ERR WAITAOF cannot be used with replica instances.");
  if (*local == 1 && !settings.appendonly) {
    return call.reply.Error(
        "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.");
  }
  call.session.Wait(
      call,
      {.replicas = replicas, .timeout_ms = *timeout_ms, .on_disk = true, .on_leader = *local == 1});
}

void Save(SessionCall& call) {
  if (call.node.persistence.checkpoint_running()) {
    return call.reply.Error("ERR Background save already in progress");
  }
  auto answer = call.session.Defer();
  call.node.persistence.Checkpoint(
      /*with_file=*/true,
      [answer = std::move(answer)](const std::string& error) { answer(OkOrErrorReply(error)); });
}

void BackgroundSave(SessionCall& call) {
  if (call.args.size() == 2 && EqualsIgnoreCase(call.args[1], "cancel")) return CancelSave(call);
  const bool scheduled = call.args.size() == 2 && EqualsIgnoreCase(call.args[1], "schedule");
  if (call.args.size() > 1 && !scheduled) return call.reply.Error(kSyntaxError);
  if (call.node.persistence.checkpoint_running()) {
    return call.reply.Error("ERR Background save already in progress");
  }
  StartCheckpoint(call, /*with_file=*/true);
  call.reply.Simple(call.session.multi.executing ? "Background saving scheduled"
                                                 : "Background saving started");
}

// A checkpoint shortens the log.
void BackgroundRewrite(SessionCall& call) {
  if (call.node.persistence.checkpoint_running()) {
    return call.reply.Error("ERR Background append only file rewriting already in progress");
  }
  StartCheckpoint(call, /*with_file=*/false);
  call.reply.Simple(call.session.multi.executing ? "Background append only file rewriting scheduled"
                                                 : "Background append only file rewriting started");
}

void LastSave(SessionCall& call) { call.reply.Integer(call.node.persistence.last_checkpoint_s()); }

// NOW has no effect, because every acknowledged write is on a majority already. FAILOVER
// has none, because a node always hands over its leadership.
void Shutdown(SessionCall& call) {
  bool save = false;
  bool nosave = false;
  bool force = false;
  bool now = false;
  bool abort = false;
  bool safe = false;
  bool failover = false;
  for (const std::string_view option : call.args.subspan(1)) {
    if (EqualsIgnoreCase(option, "save")) {
      save = true;
    } else if (EqualsIgnoreCase(option, "nosave")) {
      nosave = true;
    } else if (EqualsIgnoreCase(option, "now")) {
      now = true;
    } else if (EqualsIgnoreCase(option, "force")) {
      force = true;
    } else if (EqualsIgnoreCase(option, "abort")) {
      abort = true;
    } else if (EqualsIgnoreCase(option, "safe")) {
      safe = true;
    } else if (EqualsIgnoreCase(option, "failover")) {
      failover = true;
    } else {
      return call.reply.Error(kSyntaxError);
    }
  }
  if ((save && nosave) || (abort && (save || nosave || now || force || safe || failover))) {
    return call.reply.Error(kSyntaxError);
  }
  if (abort) return call.reply.Error("ERR No shutdown in progress.");
  if (failover && !call.node.state.clustered())
    return call.reply.Error("ERR SHUTDOWN FAILOVER is only supported in cluster mode.");
  if (const auto partition = FindDependentPartition(*call.node.topology());
      partition && safe && !force) {
    return call.reply.Error("ERR SHUTDOWN SAFE is refused: partition " +
                            std::to_string(*partition) + " has no majority without this node");
  }
  const auto script = LongScriptOf(call.node);
  if (script && !nosave) return call.reply.Error(scripting::BusyError(*script));

  using FinalSave = PersistenceApi::FinalSave;
  FinalSave saves = nosave ? FinalSave::kNever : FinalSave::kToStayWarm;
  if (save || (!nosave && !call.node.settings().save.empty())) saves = FinalSave::kAlways;
  auto answer = call.session.Defer();
  Services& node = call.node;
  // As in Redis, a successful shutdown sends no reply.
  const auto end = [answer = std::move(answer)](const std::string& error) {
    answer(error.empty() ? "" : ErrorReply("ERR Errors trying to SHUTDOWN. Check logs."));
  };
  node.persistence.Shutdown(saves, [force, &node, end](const std::string& error) {
    if (error.empty() || !force) return end(error);
    node.persistence.Shutdown(FinalSave::kNever, end);
  });
}

void Info(SessionCall& call) {
  std::vector<std::string> sections;
  for (const std::string_view section : call.args.subspan(1))
    sections.push_back(base::ToLower(section));
  if (call.session.origin.sentinel) return call.reply.Verbatim(SentinelInfo(call, sections), "txt");
  if (std::ranges::count(sections, "replication") != 0) NoteRoleQuery(call);
  auto answer = call.session.Defer();
  const std::string_view list_users[] = {"acl", "users"};
  std::optional<std::string> only_user;
  if (const auto& rights = call.session.login.rights;
      rights && CheckAccess(*rights, *CommandOf(list_users), list_users).denied != acl::Denied::kNo)
    only_user = call.session.login.user;
  call.node.reports.Info({std::move(sections), RouteOf(call.session), HidesSizes(call), only_user},
                         [answer = std::move(answer), version = call.reply.version()](
                             const std::string& text) { answer(VerbatimReply(text, version)); });
}

void Monitor(SessionCall& call) {
  if (call.session.multi.executing) {
    return call.reply.Error("ERR MONITOR isn't allowed for DENY BLOCKING client");
  }
  call.session.SetMonitors(true, call.node.state.counters.monitors);
  // The other nodes learn of the monitor before they get the question.
  if (!call.sees_one_redis()) return call.reply.Ok();
  call.node.relay->Ask(call.node.state.index, {{"ping"}},
                       [answer = call.session.Defer()](const auto&) { answer(OkReply()); });
}

void Lolwut(SessionCall& call) {
  if (call.args.size() >= 3 && EqualsIgnoreCase(call.args[1], "version")) {
    // The pictures of versions 5 and 6 are not drawn, but their arguments are checked.
    const size_t measures = call.args[2] == "5" ? 3 : call.args[2] == "6" ? 2 : 0;
    const auto numbers = call.args.subspan(2);
    for (const std::string_view number : numbers.first(std::min(numbers.size(), 1 + measures))) {
      if (!ParseInteger(number)) return call.reply.Error(kNotAnInteger);
    }
  }
  call.reply.Verbatim("Redis ver. " + std::string(kCompatibleRedisVersion) + "\n", "txt");
}

void ConfigGet(SessionCall& call) {
  const auto patterns = call.args.subspan(2);
  auto answer = call.session.Defer();
  call.node.config.ConfigGet({patterns.begin(), patterns.end()}, call.reply.version(),
                             std::move(answer));
}

void ConfigSet(SessionCall& call) {
  const auto given = call.args.subspan(2);
  if (given.size() % 2 != 0) return call.reply.Error(kSyntaxError);
  std::vector<std::pair<std::string, std::string>> pairs;
  for (size_t i = 0; i < given.size(); i += 2) pairs.emplace_back(given[i], given[i + 1]);
  auto answer = call.session.Defer();
  call.node.config.ConfigSet(std::move(pairs), call.covers_cluster(), std::move(answer));
}

void ConfigRewrite(SessionCall& call) {
  auto answer = call.session.Defer();
  call.node.config.ConfigRewrite(std::move(answer));
}

void ConfigResetStat(SessionCall& call) {
  call.node.reports.ResetStats();
  call.reply.Ok();
}

void NoModules(SessionCall& call) { call.reply.Error("ERR Modules are not supported"); }

void ModuleList(SessionCall& call) { ReplyModules(call.reply); }

}  // namespace server::commands
