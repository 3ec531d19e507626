#include "server/scripting/interpreter.h"

#include <cassert>
#include <utility>

#include "base/clock.h"
#include "base/random.h"
#include "server/call/call.h"
#include "server/call/errors.h"
#include "server/scripting/compile.h"
#include "server/scripting/lua_errors.h"
#include "server/scripting/random.h"
#include "server/scripting/redis_table.h"
#include "server/scripting/register_function.h"
#include "server/scripting/sandbox.h"
#include "server/scripting/to_reply.h"

namespace server::scripting {
namespace {

// About a millisecond of a script's work.
constexpr int kInstructionsPerHook = 100'000;

char interpreter_key;  // In the registry.

void PushArray(lua_State* lua, std::span<const std::string_view> values) {
  lua_createtable(lua, static_cast<int>(values.size()), 0);
  int index = 0;
  for (const std::string_view value : values) {
    PushString(lua, value);
    lua_rawseti(lua, -2, ++index);
  }
}

}  // namespace

struct Interpreter::State {
  Random random;
  LuaMemory memory;
  LuaState lua = NewState(random, memory);
};

Interpreter::Interpreter(Kind kind, Host* host) : kind_(kind), host_(host), caller_(host) {
  Open();
}

Interpreter::~Interpreter() = default;

size_t Interpreter::memory_bytes() const { return state_->memory.used(); }

void Interpreter::Open() {
  state_ = std::make_unique<State>();
  lua_State* lua = state_->lua.get();
  if (kind_ == Kind::kScript) {
    for (const char* name : {"__redis__err__handler", "__server__err__handler"}) {
      lua_pushcfunction(lua, DescribeError);
      lua_setglobal(lua, name);
    }
  }
  PushRedisTable(lua, *this);
  lua_setglobal(lua, "redis");
  LockGlobals(lua);
  PushRealGlobals(lua);
  AddValkeyAlias(lua);
  lua_pop(lua, 1);
  lua_pushlightuserdata(lua, &interpreter_key);
  lua_pushlightuserdata(lua, this);
  lua_rawset(lua, LUA_REGISTRYINDEX);
}

void Interpreter::Release(int function) {
  luaL_unref(state_->lua.get(), LUA_REGISTRYINDEX, function);
}

void Interpreter::Forget() {
  assert(run_ == nullptr);
  Open();
}

tl::expected<int, std::string> Interpreter::Compile(std::string_view text, const char* name) {
  lua_State* lua = state_->lua.get();
  if (scripting::Compile(lua, text, name)) return luaL_ref(lua, LUA_REGISTRYINDEX);
  std::string error = lua_tostring(lua, -1);
  lua_pop(lua, 1);
  return tl::unexpected(std::move(error));
}

void Interpreter::Run(scripting::Run& run, int function, std::span<const std::string_view> keys,
                      std::span<const std::string_view> args) {
  assert(run_ == nullptr && "a script cannot start another one");
  run_ = &run;
  state_->memory.set_runner(run.call.runner());
  if (Repetition* repetition = run.call.runner()->repetition())
    state_->random.Seed(static_cast<int32_t>(base::NextRandom(repetition->random)));
  lua_State* lua = state_->lua.get();
  assert(lua_gettop(lua) == 0);
  const size_t bytes_before = state_->memory.used();
  lua_pushcfunction(lua, DescribeError);
  int arguments = 0;
  if (kind_ == Kind::kScript) {
    PushRealGlobals(lua);
    PushArray(lua, keys);
    lua_setfield(lua, -2, "KEYS");
    PushArray(lua, args);
    lua_setfield(lua, -2, "ARGV");
    lua_pop(lua, 1);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, function);
  } else {
    lua_rawgeti(lua, LUA_REGISTRYINDEX, function);
    PushArray(lua, keys);
    PushArray(lua, args);
    arguments = 2;
  }
  lua_sethook(lua, OnHook, LUA_MASKCOUNT, kInstructionsPerHook);
  state_->memory.set_limited(true);
  const int failed = lua_pcall(lua, arguments, 1, 1);
  state_->memory.set_limited(false);
  if (failed == 0) {
    TakeAsReply(lua, run.resp_version, run.call.reply);
  } else {
    ReplyFailure(run);
  }
  lua_sethook(lua, nullptr, 0, 0);
  lua_settop(lua, 0);
  run_ = nullptr;
  state_->memory.set_runner(nullptr);
  if (std::exchange(takes_long_, false)) host_->OnEnded();
  // Lua collects only while scripts run, so the garbage of a large one might stay for ever.
  const bool has_grown = state_->memory.used() > bytes_before + bytes_before / 4 + (1 << 20);
  if (state_->memory.TakeNeedsCollection() || has_grown) lua_gc(lua, LUA_GCCOLLECT, 0);
  // Collect incrementally, to avoid one long pause.
  constexpr int kRunsPerStep = 50;
  if (++runs_ % kRunsPerStep == 0) lua_gc(lua, LUA_GCSTEP, kRunsPerStep);
}

void Interpreter::OnSuspended() {
  if (std::exchange(takes_long_, false)) host_->OnEnded();
}

// The result of DescribeError is on top of the stack.
void Interpreter::ReplyFailure(const scripting::Run& run) {
  lua_State* lua = state_->lua.get();
  std::string text;
  if (!lua_istable(lua, -1)) {  // The error handler itself failed.
    constexpr size_t kShownMax = 100;
    const std::string_view what =
        lua_isstring(lua, -1) != 0 ? lua_tostring(lua, -1) : "execution failure";
    text = "ERR Error running script ";
    text.append(run.name).append(", ").append(what.substr(0, kShownMax));
    return ReplyError(run.call.reply, text);
  }
  const auto append_field = [&](const char* name) {
    lua_pushstring(lua, name);
    lua_rawget(lua, -2);
    const bool there = lua_isstring(lua, -1) != 0;
    if (there) text += lua_tostring(lua, -1);
    lua_pop(lua, 1);
    return there;
  };
  if (!append_field("err")) text = "ERR unknown error";
  const size_t size = text.size();
  text.append(" script: ").append(run.name).append(", on ");
  if (!append_field("source") || !(text += ':', append_field("line"))) {
    text.resize(size);
  } else {
    text += '.';
  }
  run.call.reply.Error(text);
}

tl::expected<std::vector<Interpreter::Registered>, std::string> Interpreter::Load(
    std::string_view text, std::chrono::milliseconds limit) {
  assert(kind_ == Kind::kFunction && run_ == nullptr);
  lua_State* lua = state_->lua.get();
  std::vector<Registered> registered;
  std::string error;
  const LoadGlobals globals(lua, *this);
  if (!scripting::Compile(lua, text, "@user_function")) {
    error = "ERR Error compiling function: ";
    error += lua_tostring(lua, -1);
  } else {
    registered_ = &registered;
    load_ends_ms_ = base::ReadAwakeMs() + static_cast<uint64_t>(limit.count());
    lua_sethook(lua, OnHook, LUA_MASKCOUNT, kInstructionsPerHook);
    state_->memory.set_limited(true);
    const int failed = lua_pcall(lua, 0, 0, 0);
    state_->memory.set_limited(false);
    if (failed != 0) {
      error = "ERR Error registering functions: " + TextOfError(lua);
    }
    lua_sethook(lua, nullptr, 0, 0);
    registered_ = nullptr;
  }
  lua_settop(lua, 0);
  if (error.empty()) return registered;
  for (const Registered& one : registered) Release(one.callback);
  return tl::unexpected(std::move(error));
}

void Interpreter::CheckLoading(lua_State* lua) const {
  if (!load_ends_ms_ || base::ReadAwakeMs() <= *load_ends_ms_) return;
  End(lua, "ERR FUNCTION LOAD timeout");
}

// Raises the error again on every line, outside this coroutine too. Otherwise the script could
// catch it and continue.
void Interpreter::End(lua_State* lua, const char* error) const {
  lua_sethook(state_->lua.get(), OnHook, LUA_MASKLINE, 0);
  lua_sethook(lua, OnHook, LUA_MASKLINE, 0);
  PushError(lua, error);
  lua_error(lua);
}

void Interpreter::OnHook(lua_State* lua, lua_Debug* /*at*/) {
  lua_pushlightuserdata(lua, &interpreter_key);
  lua_rawget(lua, LUA_REGISTRYINDEX);
  auto& self = *static_cast<Interpreter*>(lua_touserdata(lua, -1));
  lua_pop(lua, 1);
  if (self.run_ == nullptr) return self.CheckLoading(lua);
  self.run_->call.runner()->OnProgress();
  if (self.run_->call.runner()->IsAbandoned()) self.End(lua, "ERR The script starts again");
  if (self.host_ == nullptr) return;
  self.takes_long_ = true;
  if (!self.host_->OnProgress(*self.run_)) return;
  self.run_->call.runner()->OnKilled();
  self.End(lua, commands::kScriptKilled);
}

}  // namespace server::scripting
