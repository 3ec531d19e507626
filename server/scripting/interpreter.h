// One Lua state with its compiled functions and the `redis` table. It calls a function for a
// command, and does not know where functions come from.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/lifetime.h"
#include "base/memory_budget.h"
#include "server/scripting/caller.h"
#include "server/scripting/function_set.h"
#include "server/scripting/run.h"

struct lua_State;
struct lua_Debug;

namespace server::scripting {

// Time limits for loading a library. A library from a client gets Redis's limit. A stored one gets
// more, because all nodes must reach the same result.
inline constexpr std::chrono::milliseconds kLoadingMax(500);
inline constexpr std::chrono::milliseconds kStoredLoadingMax(10'000);

class Interpreter {
 public:
  // Functions and scripts have different globals.
  Interpreter(Kind kind, Host* host);
  ~Interpreter();

  // Returns a reference to the compiled function, or the error.
  std::expected<int, std::string> Compile(std::string_view text, const char* name,
                                          base::BudgetRef budget);
  void Release(int function);
  void Collect();  // Frees all garbage.
  void Forget();   // Releases all functions.

  // Load runs a library's code and returns the functions that it registers, or an error. Running
  // longer than `limit` is an error.
  struct Registered {
    Function function;
    int callback = 0;
  };
  std::expected<std::vector<Registered>, std::string> Load(std::string_view text,
                                                           std::chrono::milliseconds limit,
                                                           base::BudgetRef budget);

  // Calls the function and replies with its result. A script gets `keys` and `args` as the globals
  // KEYS and ARGV. A library function gets them as arguments. If it changes its library's
  // variables, the command's runner gets that change.
  void Run(scripting::Run& run, int function, std::span<const std::string_view> keys,
           std::span<const std::string_view> args);

  void OnSuspended();  // See Engine::OnSuspended.

  Kind kind() const { return kind_; }
  size_t memory_bytes() const;

  // The rest is for the functions in `redis` (redis_table.cc, register_function.cc).
  scripting::Run* run() { return run_; }
  const Caller& caller() const { return caller_; }
  Host* host() { return host_; }
  // Reusable buffers. As local variables they would leak on a Lua error.
  std::vector<std::string_view>& args() { return args_; }
  std::vector<std::string>& numbers() { return numbers_; }
  std::string& reply() { return reply_; }
  // Null unless a library is loading.
  std::vector<Registered>* registered() { return registered_; }

 private:
  struct State;
  class Change;

  static void OnHook(lua_State* lua, lua_Debug* at);
  void CheckLoading(lua_State* lua) const;
  void End(lua_State* lua, const char* error) const;  // Raises the error. Does not return.
  void Open();
  void EndWork(size_t bytes_before);
  void ReplyFailure(const scripting::Run& run);
  void HandOverChange(const scripting::Run& run, int record, size_t bytes_before);

  const Kind kind_;
  Host* const host_;
  const Caller caller_;
  std::unique_ptr<State> state_;
  scripting::Run* run_ = nullptr;
  std::vector<Registered>* registered_ = nullptr;
  std::optional<uint64_t> load_ends_ms_;
  bool takes_long_ = false;  // Host::OnProgress was called.
  int runs_ = 0;
  std::vector<std::string_view> args_;
  std::vector<std::string> numbers_;
  std::string reply_;
  uint64_t changes_in_effect_ = 0;  // Of the libraries' variables.
  base::Lifetime lifetime_;
};

}  // namespace server::scripting
