#include "server/scripting/engine.h"

#include <optional>
#include <utility>

#include "base/ascii.h"
#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/scripting/library.h"
#include "server/scripting/shebang.h"
#include "server/scripting/start.h"

namespace server::scripting {
namespace {

constexpr std::string_view kNoScript = "NOSCRIPT No matching script. Please use EVAL.";

}  // namespace

Engine::Engine(Library& library, const FunctionStore& functions, Host* host)
    : library_(library), interpreter_(Kind::kScript, host), functions_(functions, host) {
  generation_ = library_.generation();
}

Engine::~Engine() = default;

std::unique_ptr<Engine> Engine::NewSibling() {
  return std::make_unique<Engine>(library_, functions_.store(), interpreter_.host());
}

void Engine::OnSuspended() {
  interpreter_.OnSuspended();
  functions_.OnSuspended();
}

void Engine::Eval(Call& call, Given given, bool may_write) {
  const std::string_view name = call.args[1];
  if (given == Given::kDigest && name.size() != Digest::kSize) return call.reply.Error(kNoScript);
  const std::optional<size_t> keys = ReadKeyCount(call, commands::kNotAnInteger);
  if (!keys) return;

  FollowLibrary();
  const Found found = given == Given::kSource
                          ? FindBySource(name, Library::Origin::kEval, call.memory())
                          : FindByDigest(name, call.memory());
  if (!found) return call.reply.Error(found.error());
  const Script* script = *found;
  Start(call,
        {.name = script->entry->digest,
         .flags = script->flags,
         .function = script->function,
         .keys = *keys,
         .may_write = may_write},
        interpreter_);
  if (script->entry->evicted) DropEvicted();
}

std::expected<std::string, std::string> Engine::Load(std::string_view source,
                                                     base::BudgetRef budget) {
  FollowLibrary();
  const Found found = FindBySource(source, Library::Origin::kLoad, budget);
  if (!found) return std::unexpected(found.error());
  const Library::Entry& entry = *(*found)->entry;
  if (!entry.loaded) library_.Add(entry.digest, entry.source);  // EVAL has cached it.
  return entry.digest;
}

Engine::Found Engine::FindBySource(std::string_view source, Library::Origin origin,
                                   base::BudgetRef budget) {
  if (const auto known = by_source_.find(source); known != by_source_.end()) {
    if (library_.Use(*known->second->entry)) return known->second;
    DropEvicted();
  }
  if (!base::MayAllocate(budget, base::MemoryUse::kWork, source.size()))
    return std::unexpected(std::string(commands::kNoMemoryForCommand));
  return Add(std::make_shared<const std::string>(source), origin, budget);
}

Engine::Found Engine::FindByDigest(std::string_view digest, base::BudgetRef budget) {
  auto known = by_digest_.find(digest);
  if (known == by_digest_.end()) known = by_digest_.find(base::ToLower(digest));
  if (known != by_digest_.end()) {
    if (library_.Use(*known->second->entry)) return known->second.get();
    DropEvicted();
  }
  if (Library::Source source = library_.Find(digest)) {
    Found added = Add(std::move(source), Library::Origin::kEval, budget);
    // The library may hold an invalid source, from an EVAL that this node has only forwarded.
    if (added || added.error().ends_with("not enough memory")) return added;
  }
  return std::unexpected(std::string(kNoScript));
}

Engine::Found Engine::Add(Library::Source source, Library::Origin origin, base::BudgetRef budget) {
  const std::expected<Shebang, std::string> shebang = ReadShebang(*source);
  if (!shebang) return std::unexpected("ERR " + shebang.error());
  const std::expected<int, std::string> function =
      interpreter_.Compile(std::string_view(*source).substr(shebang->size), "@user_script", budget);
  if (!function)
    return std::unexpected("ERR Error compiling script (new function): " + function.error());
  const Digest digest(*source);
  auto script = std::make_unique<Script>(
      Script{library_.Add(digest.hex(), std::move(source), origin), shebang->flags, *function});
  const Script* added = script.get();
  by_source_.emplace(*added->entry->source, added);
  by_digest_.emplace(added->entry->digest, std::move(script));
  return added;
}

void Engine::DropEvicted() {
  evicted_bytes_ = library_.evicted_bytes();
  size_t bytes = 0;
  std::erase_if(by_digest_, [&](const auto& known) {
    const Script& script = *known.second;
    if (!script.entry->evicted) return false;
    bytes += script.entry->source->size();
    by_source_.erase(*script.entry->source);
    interpreter_.Release(script.function);
    return true;
  });
  if (bytes > Library::kEvictableBytesMax / 4) interpreter_.Collect();
}

void Engine::FollowLibrary() {
  // DropEvicted visits all scripts, so it waits for several evictions.
  if (library_.evicted_bytes() > evicted_bytes_ + base::kUnreservedBytes) DropEvicted();
  const uint64_t generation = library_.generation();
  if (generation == generation_) return;
  generation_ = generation;
  by_source_.clear();
  by_digest_.clear();
  interpreter_.Forget();
}

}  // namespace server::scripting
