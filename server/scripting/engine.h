// Runs Lua scripts for one thread as Redis does: the EVAL family and FCALL.
//
// A script's commands run synchronously on the partition of the outer command, so all its effects
// form one log entry. Only the effects are logged: followers never run scripts.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/memory_budget.h"
#include "server/scripting/functions.h"
#include "server/scripting/host.h"
#include "server/scripting/interpreter.h"
#include "server/scripting/library.h"
#include "server/scripting/run.h"

namespace server {
class Call;
}

namespace server::scripting {

class Engine {
 public:
  // `host` may be null.
  Engine(Library& library, const FunctionStore& functions, Host* host);
  ~Engine();

  // EVAL and EVALSHA: args[1] is the source, or its SHA-1.
  enum class Given { kSource, kDigest };
  void Eval(Call& call, Given given, bool may_write);

  // SCRIPT LOAD. Returns the digest, or the compilation error.
  std::expected<std::string, std::string> Load(std::string_view source, base::BudgetRef budget);

  // An engine runs one script at a time, so a script that waits for other nodes needs its own.
  std::unique_ptr<Engine> NewSibling();
  // The running script waits, and no longer keeps its thread busy.
  void OnSuspended();

  Library& library() { return library_; }
  Functions& functions() { return functions_; }  // FCALL
  const Functions& functions() const { return functions_; }
  size_t memory_bytes() const { return interpreter_.memory_bytes(); }  // Excludes functions.

 private:
  struct Script {
    Library::EntryPtr entry;
    uint32_t flags = 0;
    int function = 0;  // In the interpreter.
  };

  using Found = std::expected<const Script*, std::string>;

  Found FindBySource(std::string_view source, Library::Origin origin, base::BudgetRef budget);
  Found FindByDigest(std::string_view digest, base::BudgetRef budget);
  Found Add(Library::Source source, Library::Origin origin, base::BudgetRef budget);
  void DropEvicted();
  void FollowLibrary();

  Library& library_;
  Interpreter interpreter_;
  Functions functions_;
  uint64_t generation_ = 0;
  uint64_t evicted_bytes_ = 0;  // Of the library, at the last DropEvicted.
  // Each key views its Script. Finding a source is cheaper than computing its SHA-1.
  std::unordered_map<std::string_view, std::unique_ptr<Script>> by_digest_;
  std::unordered_map<std::string_view, const Script*> by_source_;
};

}  // namespace server::scripting
