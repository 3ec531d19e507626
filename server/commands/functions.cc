#include "server/commands/functions.h"

#include <optional>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "server/api/services.h"
#include "server/call/errors.h"
#include "server/call/numbers.h"
#include "server/call/replies.h"
#include "server/commands/scripts.h"
#include "server/platform/config/glob.h"
#include "server/scripting/engine.h"
#include "server/scripting/function_set.h"
#include "server/scripting/long_scripts.h"
#include "server/scripting/shebang.h"

namespace server::commands {
namespace {

using scripting::Function;
using scripting::FunctionLibraryPtr;
using scripting::FunctionSet;
using scripting::FunctionSetPtr;
using scripting::FunctionStore;

const FunctionStore& StoreOf(const SessionCall& call) {
  return call.node.scripts.engine().functions().store();
}

// Estimates the size of the libraries, apart from one that is replaced.
size_t FunctionBytes(const SessionCall& call, std::string_view replaced = {}) {
  constexpr size_t kFunctionOverheadBytes = 256;
  const FunctionSetPtr functions = StoreOf(call).Get();
  size_t bytes = 0;
  for (const auto& [name, library] : functions->libraries) {
    if (name != replaced)
      bytes += library->code.size() + library->functions.size() * kFunctionOverheadBytes;
  }
  return bytes;
}

// The cluster has one set of functions, but cluster clients send each change to every node, as
// Redis requires. The first node applies it for all, so repeating it on the others must not fail.
bool IsSentToEveryNode(const SessionCall& call) { return call.sees_cluster(); }

// Returns the text of an error reply, or an empty string on success.
using Edit = std::function<std::string(FunctionSet& functions)>;

// Returns the libraries of `known` whose code matches `definitions`.
FunctionSet SetOf(const DefinitionSet& definitions, const FunctionSet& known) {
  FunctionSet present;
  for (const auto& [name, library] : known.libraries) {
    const Definition* definition = definitions.Find(std::string(kFunctionDefinitions) + name);
    if (definition != nullptr && definition->bytes == library->code) {
      present.libraries.emplace(name, library);
    }
  }
  return present;
}

DefinitionChanges ChangesBy(const DefinitionSet& definitions, const FunctionSet& known,
                            const Edit& edit) {
  const FunctionSet before = SetOf(definitions, known);
  FunctionSet after = before;
  if (std::string error = edit(after); !error.empty()) return std::unexpected(std::move(error));
  std::vector<DefinitionChange> changes;
  for (const auto& [name, library] : before.libraries) {
    if (!after.libraries.contains(name)) {
      changes.push_back({std::string(kFunctionDefinitions) + name, std::nullopt});
    }
  }
  for (const auto& [name, library] : after.libraries) {
    const auto old = before.libraries.find(name);
    if (old == before.libraries.end() || old->second != library) {
      changes.push_back({std::string(kFunctionDefinitions) + name, library->code});
    }
  }
  return changes;
}

// Sends `reply` once every node has the change or is certain to receive it.
void ChangeFunctions(
    SessionCall& call, Edit edit, std::string reply, std::function<void()> changed = [] {}) {
  const FunctionStore& store = StoreOf(call);
  call.node.config.ChangeDefinitions(
      [&store, edit = std::move(edit)](const DefinitionSet& definitions) {
        return ChangesBy(definitions, *store.Get(), edit);
      },
      [answer = call.session.Defer(), reply = std::move(reply),
       changed = std::move(changed)](const std::string& error) {
        if (error.empty()) changed();
        answer(error.empty() ? reply : ErrorReply(error));
      });
}

void RunFunction(Call& call, bool may_write) {
  scripting::Engine* engine = call.runner() != nullptr ? call.runner()->scripts() : nullptr;
  if (engine == nullptr) return call.reply.Error("ERR This server runs no functions");
  engine->functions().Call(call, may_write);
}

void ReplyFunction(resp::Writer& reply, const Function& function) {
  reply.Map(3);
  reply.Bulk("name");
  reply.Bulk(function.name);
  reply.Bulk("description");
  function.description ? reply.Bulk(*function.description) : reply.Null();
  reply.Bulk("flags");
  std::vector<std::string_view> flags;
  for (const scripting::FlagName& flag : scripting::kScriptFlagNames) {
    if ((function.flags & flag.flag) != 0) flags.push_back(flag.name);
  }
  reply.Set(flags.size());
  for (const std::string_view flag : flags) reply.Simple(flag);
}

void ReplyLibrary(resp::Writer& reply, const scripting::FunctionLibrary& library, bool with_code) {
  reply.Map(with_code ? 4 : 3);
  reply.Bulk("library_name");
  reply.Bulk(library.name);
  reply.Bulk("engine");
  reply.Bulk("LUA");
  reply.Bulk("functions");
  reply.Array(library.functions.size());
  for (const Function& function : library.functions) ReplyFunction(reply, function);
  if (!with_code) return;
  reply.Bulk("library_code");
  reply.Bulk(library.code);
}

void ReplyWrongArguments(SessionCall& call) {
  call.reply.Error("ERR unknown subcommand or wrong number of arguments for '" +
                   std::string(call.args[1].substr(0, 128)) + "'. Try FUNCTION HELP.");
}

}  // namespace

void FCall(Call& call) { RunFunction(call, /*may_write=*/true); }
void FCallRo(Call& call) { RunFunction(call, /*may_write=*/false); }

void FunctionLoad(SessionCall& call) {
  const auto options = call.args.subspan(2, call.args.size() - 3);
  for (const std::string_view option : options) {
    if (!EqualsIgnoreCase(option, "replace")) {
      return call.reply.Error("ERR Unknown option given: " + Excerpt(option));
    }
  }
  const bool replace = !options.empty();
  const std::string_view code = call.args.back();
  const auto header = scripting::ReadLibraryHeader(code);
  if (!header) return call.reply.Error(header.error());
  const auto exists = [replace, name = header->name](const FunctionSet& functions) {
    return !replace && functions.libraries.contains(name);
  };
  const std::string exists_error = "ERR Library '" + header->name + "' already exists";
  const bool clustered = IsSentToEveryNode(call);
  if (!clustered && exists(*StoreOf(call).Get())) return call.reply.Error(exists_error);
  const size_t bytes = FunctionBytes(call, header->name) + code.size();
  if (bytes > FunctionBytes(call) && !MayKeep(call, bytes)) return;
  const auto library = call.node.scripts.engine().functions().Read(code, scripting::kLoadingMax,
                                                                   call.node.state.memory);
  if (!library) return call.reply.Error(library.error());

  std::string reply;
  resp::Writer(reply, call.reply.version()).Bulk(header->name);
  ChangeFunctions(
      call,
      [=, library = *library](FunctionSet& functions) {
        if (clustered && functions.Has(*library)) return std::string();
        return exists(functions) ? exists_error : functions.Add({library}, /*replace=*/true);
      },
      std::move(reply));
}

void FunctionDelete(SessionCall& call) {
  const FunctionStore& store = StoreOf(call);
  const bool clustered = IsSentToEveryNode(call);
  const std::string name(call.args[2]);
  ChangeFunctions(
      call,
      [=, &store](FunctionSet& functions) -> std::string {
        const bool existed = functions.libraries.erase(name) > 0;
        return existed || (clustered && store.WasDeleted(name)) ? "" : "ERR Library not found";
      },
      OkReply(), [=, &store] { store.ForgetDeleted(name); });
}

void FunctionFlush(SessionCall& call) {
  if (call.args.size() > 3) return ReplyWrongArguments(call);
  const bool known = call.args.size() == 2 || EqualsIgnoreCase(call.args[2], "sync") ||
                     EqualsIgnoreCase(call.args[2], "async");
  if (!known) return call.reply.Error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  ChangeFunctions(
      call,
      [](FunctionSet& functions) {
        functions.libraries.clear();
        return std::string();
      },
      OkReply());
}

void FunctionDump(SessionCall& call) {
  call.reply.Bulk(scripting::EncodeFunctions(*StoreOf(call).Get()));
}

void FunctionRestore(SessionCall& call) {
  if (call.args.size() > 4) return ReplyWrongArguments(call);
  const std::string_view policy = call.args.size() == 4 ? call.args[3] : "append";
  const bool flush = EqualsIgnoreCase(policy, "flush");
  const bool replace = EqualsIgnoreCase(policy, "replace");
  if (!flush && !replace && !EqualsIgnoreCase(policy, "append")) {
    return call.reply.Error(
        "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  }
  size_t bytes = flush ? 0 : FunctionBytes(call);
  const auto codes = scripting::DecodeFunctions(call.args[2], call.node.state.memory);
  if (!codes) return call.reply.Error(codes.error());
  std::vector<FunctionLibraryPtr> libraries;
  FunctionSet restored;
  for (const std::string& code : *codes) {
    bytes += code.size();
    if (!MayKeep(call, bytes)) return;
    const auto library = call.node.scripts.engine().functions().Read(
        code, scripting::kStoredLoadingMax, call.node.state.memory);
    if (!library) return call.reply.Error(library.error());
    const std::string error = restored.Add({*library}, /*replace=*/false);
    if (!error.empty()) return call.reply.Error(error);
    libraries.push_back(*library);
  }
  const bool clustered = IsSentToEveryNode(call);
  ChangeFunctions(
      call,
      [=, libraries = std::move(libraries)](FunctionSet& functions) {
        if (flush) functions.libraries.clear();
        std::vector<FunctionLibraryPtr> added = libraries;
        if (clustered) std::erase_if(added, [&](const auto& each) { return functions.Has(*each); });
        return functions.Add(added, replace);
      },
      OkReply());
}

void FunctionList(SessionCall& call) {
  bool with_code = false;
  std::optional<std::string_view> pattern;
  for (size_t i = 2; i < call.args.size(); ++i) {
    if (!with_code && EqualsIgnoreCase(call.args[i], "withcode")) {
      with_code = true;
    } else if (!pattern && EqualsIgnoreCase(call.args[i], "libraryname")) {
      if (++i == call.args.size()) {
        return call.reply.Error("ERR library name argument was not given");
      }
      pattern = call.args[i];
    } else {
      return call.reply.Error("ERR Unknown argument " + Excerpt(call.args[i]));
    }
  }
  const FunctionSetPtr functions = StoreOf(call).Get();
  std::vector<const scripting::FunctionLibrary*> shown;
  for (const auto& [name, library] : functions->libraries) {
    if (!pattern || GlobMatch(*pattern, name, GlobCase::kInsensitive)) {
      shown.push_back(library.get());
    }
  }
  call.reply.Array(shown.size());
  for (const scripting::FunctionLibrary* library : shown) {
    ReplyLibrary(call.reply, *library, with_code);
  }
}

void FunctionStats(SessionCall& call) {
  resp::Writer& reply = call.reply;
  const auto running = call.node.scripts.shared().long_scripts.Find(scripting::Kind::kFunction);
  if (!running && LongScriptOf(call.node)) {
    return reply.Error(scripting::BusyError(scripting::Kind::kScript));
  }
  reply.Map(2);
  reply.Bulk("running_script");
  if (!running) {
    reply.Null();
  } else {
    const auto now_ms = static_cast<int64_t>(base::ReadMonotonicNs() / 1'000'000);
    reply.Map(3);
    reply.Bulk("name");
    reply.Bulk(running->name);
    reply.Bulk("command");
    reply.Array(running->command.size());
    for (const std::string& argument : running->command) reply.Bulk(argument);
    reply.Bulk("duration_ms");
    reply.Integer(now_ms - static_cast<int64_t>(running->since_ms));
  }
  const FunctionSetPtr functions = StoreOf(call).Get();
  reply.Bulk("engines");
  reply.Map(1);
  reply.Bulk("LUA");
  reply.Map(2);
  reply.Bulk("libraries_count");
  reply.Integer(static_cast<int64_t>(functions->libraries.size()));
  reply.Bulk("functions_count");
  reply.Integer(static_cast<int64_t>(functions->function_count()));
}

void FunctionKill(SessionCall& call) { KillLongScript(call, scripting::Kind::kFunction); }

}  // namespace server::commands
