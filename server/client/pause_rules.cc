#include "server/client/pause_rules.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/ascii.h"
#include "discovery/slots.h"
#include "server/call/key_positions.h"
#include "server/scripting/shebang.h"

namespace server {
namespace {

// The flags that a script or function declares; nullopt if it declares none or is unknown.
std::optional<uint32_t> ScriptFlagsOf(SharedScripts& scripts, const Command& command,
                                      std::string_view script) {
  if (command.verb() == Verb::kRunFunction) {
    const scripting::FunctionSetPtr functions = scripts.functions.Get();
    for (const auto& [library_name, library] : functions->libraries) {
      const auto found = std::ranges::find(library->functions, script, &scripting::Function::name);
      if (found != library->functions.end()) return found->flags;
    }
    return std::nullopt;
  }
  scripting::Library::Source source;
  if (command.verb() == Verb::kRunDigest) {
    source = scripts.library.Find(base::ToLower(script));
    if (!source) return std::nullopt;
    script = *source;
  } else if (command.verb() != Verb::kRunSource) {
    return std::nullopt;
  }
  const auto shebang = scripting::ReadShebang(script);
  if (!shebang || (shebang->flags & scripting::kWithoutShebang) != 0) return std::nullopt;
  return shebang->flags;
}

// As in Redis, publishing counts as a write.
template <typename Arguments>
bool MayWrite(SharedScripts& scripts, const Command& command, const Arguments& args) {
  if (const auto flags =
          ScriptFlagsOf(scripts, command, args.size() < 2 ? std::string_view() : args[1])) {
    return (*flags & scripting::kNoWrites) == 0;
  }
  return command.Has(kWrite | kMayReplicate);
}

// A script may write keys that it has not declared, so it waits for all migrations that it has
// found. It does not wait for later ones, because those of several clients may overlap without end.
bool WaitsForMigration(Services& services, const Session& session, const Command& command,
                       Args args, uint64_t last_found) {
  const MigrationHolds& holds = services.state.migrations;
  if (holds.empty()) return false;
  const auto waits = [&](const Command& each, Args its_args, std::optional<int> database) {
    if (!MayChangeKeys(each) || !MayWrite(services.scripts.shared(), each, its_args)) return false;
    if (IsScript(each) || each.Has(kNamesDatabase)) database.reset();
    bool is_held = (IsScript(each) || each.Has(kAllKeys)) && holds.HasAnyUpTo(last_found);
    (void)ForEachKey(each, its_args, [&](std::string_view key) {
      is_held = is_held || holds.Covers(database, discovery::SlotOf(key));
    });
    return is_held;
  };
  if (command.verb() != Verb::kExec)
    return !session.multi.open && waits(command, args, session.database);
  return std::ranges::any_of(session.multi.queued, [&](const QueuedCommand& queued) {
    return waits(*queued.command, queued.args.views(), std::nullopt);
  });
}

}  // namespace

bool IsPaused(Services& services, const Session& session, const Command& command, Args args,
              uint64_t last_found) {
  if (session.origin.sentinel || session.is_replica()) return false;
  if (WaitsForMigration(services, session, command, args, last_found)) return true;
  const PauseState& pause = services.state.pause;
  if (!pause.active()) return false;
  if (!pause.writes_only) return true;
  SharedScripts& scripts = services.scripts.shared();
  if (command.verb() != Verb::kExec) return MayWrite(scripts, command, args);
  return std::ranges::any_of(session.multi.queued, [&](const QueuedCommand& queued) {
    return MayWrite(scripts, *queued.command, queued.args);
  });
}

bool AddsToBacklog(const ShardState& state, const Session& session, const Command& command) {
  if (session.origin.sentinel || session.is_replica() || state.busy_with) return false;
  const bool writes_notify =
      state.settings->notify_keyspace_events != 0 || state.counters.invalidation_backlogs != 0;
  const auto adds = [&](const Command& each) {
    if (state.monitored() && each.Has(kRead | kWrite)) return true;
    return each.Has(kWrite) ? writes_notify : each.Has(kMayReplicate) || IsScript(each);
  };
  if (command.verb() != Verb::kExec)
    return !session.multi.open && !session.multi.executing && adds(command);
  return std::ranges::any_of(session.multi.queued,
                             [&](const QueuedCommand& queued) { return adds(*queued.command); });
}

}  // namespace server
