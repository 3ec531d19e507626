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
  std::string error(kNoScript);
  const Script* script = given == Given::kSource ? FindBySource(name, error) : FindByDigest(name);
  if (script == nullptr) return call.reply.Error(error);
  Start(call,
        {.name = script->digest,
         .flags = script->flags,
         .function = script->function,
         .keys = *keys,
         .may_write = may_write},
        interpreter_);
}

tl::expected<std::string, std::string> Engine::Load(std::string_view source) {
  FollowLibrary();
  std::string error;
  const Script* script = FindBySource(source, error);
  if (script == nullptr) return tl::unexpected(std::move(error));
  return script->digest;
}

const Engine::Script* Engine::FindBySource(std::string_view source, std::string& error) {
  const auto known = by_source_.find(source);
  if (known != by_source_.end()) return known->second;
  return Add(std::make_shared<const std::string>(source), error);
}

const Engine::Script* Engine::FindByDigest(std::string_view digest) {
  const std::string name = base::ToLower(digest);
  const auto known = by_digest_.find(name);
  if (known != by_digest_.end()) return known->second.get();
  Library::Source source = library_.Find(name);
  std::string error;
  return source ? Add(std::move(source), error) : nullptr;
}

const Engine::Script* Engine::Add(Library::Source source, std::string& error) {
  const tl::expected<Shebang, std::string> shebang = ReadShebang(*source);
  if (!shebang) {
    error = "ERR " + shebang.error();
    return nullptr;
  }
  const tl::expected<int, std::string> function =
      interpreter_.Compile(std::string_view(*source).substr(shebang->size), "@user_script");
  if (!function) {
    error = "ERR Error compiling script (new function): " + function.error();
    return nullptr;
  }
  const Digest digest(*source);
  auto script = std::make_unique<Script>(
      Script{std::string(digest.hex()), std::move(source), shebang->flags, *function});
  library_.Add(script->digest, script->source);
  const Script* added = script.get();
  by_source_.emplace(*added->source, added);
  by_digest_.emplace(added->digest, std::move(script));
  return added;
}

void Engine::FollowLibrary() {
  const uint64_t generation = library_.generation();
  if (generation == generation_) return;
  generation_ = generation;
  by_source_.clear();
  by_digest_.clear();
  interpreter_.Forget();
}

}  // namespace server::scripting
