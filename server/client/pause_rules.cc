// Connection: CLIENT PAUSE. A command that is held back keeps its place, and so does all that the
// client has sent behind it.
#include <algorithm>
#include <optional>

#include "server/client/client_session.h"
#include "server/node/node.h"
#include "server/scripting/shebang.h"
#include "server/shard/shard.h"

namespace server {

namespace {

// What a script or function says of itself; nullopt if it says nothing, or is not known.
std::optional<uint32_t> ScriptFlagsOf(Node& node, const Command& command, std::string_view script) {
  const std::string_view name = command.name;
  if (name == "fcall" || name == "fcall_ro") {
    for (const auto& [library_name, library] : node.functions().Get()->libraries) {
      const auto found = std::ranges::find(library->functions, script, &scripting::Function::name);
      if (found != library->functions.end()) return found->flags;
    }
    return std::nullopt;
  }
  scripting::Library::Source source;
  if (name == "evalsha" || name == "evalsha_ro") {
    std::string digest(script);
    std::ranges::transform(digest, digest.begin(),
                           [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; });
    source = node.scripts().Find(digest);
    if (!source) return std::nullopt;
    script = *source;
  } else if (name != "eval" && name != "eval_ro") {
    return std::nullopt;
  }
  const auto shebang = scripting::ReadShebang(script);
  if (!shebang || (shebang->flags & scripting::kWithoutShebang) != 0) return std::nullopt;
  return shebang->flags;
}

// What may change data, or is heard by others, as Redis has it.
bool MayWrite(Node& node, const Command& command, std::string_view first_arg) {
  if (const auto flags = ScriptFlagsOf(node, command, first_arg)) {
    return (*flags & scripting::kNoWrites) == 0;
  }
  constexpr std::string_view kOthers[] = {"publish", "spublish", "pfcount",
                                          "eval",    "evalsha",  "fcall"};
  return (command.flags & kWrite) != 0 ||
         std::ranges::find(kOthers, command.name) != std::end(kOthers);
}

}  // namespace

// The later end and the stricter mode of two that overlap count.
void Shard::PauseClients(int64_t until_ms, bool writes_only) {
  node_.OnAllShards(
      [until_ms, writes_only](Shard& shard) { shard.SetPause(until_ms, writes_only); });
}

void Shard::SetPause(int64_t until_ms, bool writes_only) {
  const bool was_paused = paused_until_ms_ != 0;
  pauses_writes_only_ = writes_only && (!was_paused || pauses_writes_only_);
  paused_until_ms_ = until_ms == 0 ? 0 : std::max(paused_until_ms_, until_ms);
  for (const auto& host : hosts_) host->partition().set_paused(paused());
  connections_.ForEach([&](Connection& connection) { connection.OnPause(until_ms != 0); });
}

void Connection::OnPause(bool begins) {
  if (sentinel) return;
  paused = begins;
  restricted = begins || !authenticated || rights != nullptr;
  if (begins || postponed_.empty()) return;
  held_ = false;
  shard_.WantsFlush(*this);  // Which goes on with what was not run.
}

bool Connection::IsPaused(const Command& command, std::span<const std::string_view> args) const {
  Node& node = shard_.node();
  const auto may_write = [&node](const Command& each, const auto& its_args) {
    return MayWrite(node, each, its_args.size() < 2 ? std::string_view() : its_args[1]);
  };
  const bool queue_writes =
      command.name == "exec" && std::ranges::any_of(queued, [&](const QueuedCommand& each) {
        return may_write(*each.command, each.args);
      });
  return shard_.IsPaused(queue_writes || may_write(command, args));
}

// What comes behind it is kept as well.
void Connection::Postpone(const Pending& pending) {
  const auto& args = pending.parsed.args;
  postponed_.push_back({pending.command, {args.begin(), args.end()}});
  postponed = held_ = unread_ = true;
}

// Before what the client sent after them.
void Connection::RunPostponed() {
  running_ = true;  // A script among them may take long, and others be served meanwhile.
  while (!postponed_.empty() && !held_ && !ended()) {
    const QueuedCommand next = postponed_.front();
    Pending pending;
    pending.parsed.args.assign(next.args.begin(), next.args.end());
    pending.command = next.command;
    if (paused && pending.command != nullptr && IsPaused(*pending.command, pending.parsed.args)) {
      held_ = true;  // The next pause has begun.
      break;
    }
    postponed_.pop_front();
    Dispatch(pending);
  }
  postponed = !postponed_.empty();
  running_ = false;
}

}  // namespace server
