#include "server/scripting/start.h"

#include "discovery/slots.h"
#include "server/call/call.h"
#include "server/call/command.h"
#include "server/call/command_memory.h"
#include "server/call/numbers.h"
#include "server/scripting/shebang.h"

namespace server::scripting {
namespace {

// Before it runs, a script that may write or grow the data is checked as one of these commands.
constexpr Command kWriter = {"eval", -3, kWrite, {}, nullptr, nullptr, "", "", ""};
constexpr Command kGrower = {"eval", -3, kWrite | kGrows, {}, nullptr, nullptr, "", "", ""};

std::string_view WhyNot(const Call& call, const Startable& what) {
  if ((what.flags & kWithoutShebang) != 0) return {};
  if ((what.flags & kNoCluster) != 0 && call.scope() != KeyScope::kAll) {
    return "ERR Can not run script on cluster, 'no-cluster' flag is set.";
  }
  if ((what.flags & kNoWrites) != 0) return {};
  const std::string_view refusal =
      call.runner()->RefusalOf((what.flags & kAllowOom) != 0 ? kWriter : kGrower);
  if (!refusal.empty()) return refusal;
  return what.may_write ? "" : "ERR Can not execute a script with write flag using *_ro command.";
}

}  // namespace

std::optional<size_t> ReadKeyCount(Call& call, std::string_view not_a_number) {
  const std::optional<int64_t> count = commands::ParseInteger(call.args[2]);
  if (!count) {
    call.reply.Error(not_a_number);
  } else if (*count > static_cast<int64_t>(call.args.size()) - 3) {
    call.reply.Error("ERR Number of keys can't be greater than number of args");
  } else if (*count < 0) {
    call.reply.Error("ERR Number of keys can't be negative");
  } else {
    return static_cast<size_t>(*count);
  }
  return std::nullopt;
}

void Start(Call& call, const Startable& what, Interpreter& interpreter) {
  const std::string_view why_not = WhyNot(call, what);
  if (!why_not.empty()) return call.reply.Error(why_not);
  const std::span<const std::string_view> values = call.args.subspan(3);
  size_t bytes = 0;  // Lua copies the arguments.
  for (const std::string_view value : values) bytes += CopyBytes(value) + kElementOverheadBytes;
  if (!call.MayUse(bytes)) return;
  const auto keys = values.first(what.keys);
  const bool has_flags = (what.flags & kWithoutShebang) == 0;
  Run run{.call = call, .name = what.name, .slot = {}, .database = call.database()};
  run.kind = interpreter.kind();
  run.may_write = what.may_write && !(has_flags && (what.flags & kNoWrites) != 0);
  run.is_admitted = has_flags;
  if (!keys.empty()) run.slot = call.runner()->SlotOf(keys.front());
  interpreter.Run(run, what.function, keys, values.subspan(keys.size()));
}

}  // namespace server::scripting
