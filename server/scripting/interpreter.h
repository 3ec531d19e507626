// One Lua state with its functions, and the table `redis` in it. Knows how to call a function on
// behalf of a command, and nothing of where functions come from.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tl/expected.hpp>
#include <vector>

#include "server/scripting/caller.h"
#include "server/scripting/function_set.h"
#include "server/scripting/run.h"

struct lua_State;
struct lua_Debug;

namespace server::scripting {

// For the code of a library: as in Redis where a client brings it, and more where it was taken
// before, and all nodes have to come to the same end.
inline constexpr std::chrono::milliseconds kLoadingMax(500);
inline constexpr std::chrono::milliseconds kStoredLoadingMax(10'000);

class Interpreter {
 public:
  // A function's interpreter has other globals than a script's.
  Interpreter(Kind kind, Host* host);
  ~Interpreter();

  // A number for the function that the text is, or why there is none.
  tl::expected<int, std::string> Compile(std::string_view text, const char* name);
  void Release(int function);
  void Forget();  // All functions.

  // Runs the code of a library, which registers its functions, or says why that failed, such as
  // that it took longer than `limit`.
  struct Registered {
    Function function;
    int callback = 0;
  };
  tl::expected<std::vector<Registered>, std::string> Load(std::string_view text,
                                                          std::chrono::milliseconds limit);

  // Calls it, with keys and arguments as the globals KEYS and ARGV, or to a library's function as
  // arguments, and replies with what it returns.
  void Run(scripting::Run& run, int function, std::span<const std::string_view> keys,
           std::span<const std::string_view> args);

  Kind kind() const { return kind_; }
  size_t memory_bytes() const;  // Of its Lua state.

  // --- For the functions in `redis` (redis_table.cc, register_function.cc).
  scripting::Run* run() { return run_; }
  const Caller& caller() const { return caller_; }
  Host* host() { return host_; }
  // Kept for their memory. They are not the callers' own, since an error in Lua would leak them.
  std::vector<std::string_view>& args() { return args_; }
  std::vector<std::string>& numbers() { return numbers_; }
  std::string& reply() { return reply_; }
  std::vector<Registered>* registered() { return registered_; }  // Null: no library is loaded now.

 private:
  struct State;

  static void OnHook(lua_State* lua, lua_Debug* at);
  void CheckLoading(lua_State* lua) const;
  void End(lua_State* lua, const char* error) const;  // By an error. Does not return.
  void Open();
  void ReplyFailure(const scripting::Run& run);

  const Kind kind_;
  Host* const host_;
  const Caller caller_;
  std::unique_ptr<State> state_;
  scripting::Run* run_ = nullptr;
  std::vector<Registered>* registered_ = nullptr;
  std::optional<std::chrono::steady_clock::time_point> load_ends_;
  bool takes_long_ = false;  // The host knows of it.
  int runs_ = 0;
  std::vector<std::string_view> args_;
  std::vector<std::string> numbers_;
  std::string reply_;
};

}  // namespace server::scripting
