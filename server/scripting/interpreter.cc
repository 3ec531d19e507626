#include "server/scripting/interpreter.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/clock.h"
#include "base/random.h"
#include "server/call/call.h"
#include "server/call/command_runner.h"
#include "server/call/errors.h"
#include "server/scripting/compile.h"
#include "server/scripting/lua_errors.h"
#include "server/scripting/random.h"
#include "server/scripting/redis_table.h"
#include "server/scripting/register_function.h"
#include "server/scripting/sandbox.h"
#include "server/scripting/to_reply.h"
#include "server/scripting/variable_journal.h"

namespace server::scripting {
namespace {

// About a millisecond of a script's work.
constexpr int kInstructionsPerHook = 100'000;

// Functions may keep variables between calls. Each call reserves what they have kept beyond this.
constexpr size_t kFunctionHeapFreeBytes = 8 << 20;

char interpreter_key;  // In the registry.

void PushArray(lua_State* lua, std::span<const std::string_view> values) {
  lua_createtable(lua, static_cast<int>(values.size()), 0);
  int index = 0;
  for (const std::string_view value : values) {
    PushString(lua, value);
    lua_rawseti(lua, -2, ++index);
  }
}

bool HasGrownMuch(size_t bytes_before, size_t bytes) {
  return bytes > bytes_before + bytes_before / 4 + (1 << 20);
}

}  // namespace

struct Interpreter::State {
  Random random;
  LuaMemory memory;
  VariableJournal variables;
  size_t held_changes = 0;
  size_t bytes_before_changes = 0;  // The heap before the first of them.
  LuaState lua = NewState(random, memory);
};

class Interpreter::Change final : public VariableChange {
 public:
  Change(Interpreter& interpreter, int record, size_t bytes_before)
      : interpreter_(interpreter),
        alive_(interpreter.lifetime_.token()),
        record_(record),
        bytes_before_(bytes_before),
        number_(++interpreter.changes_in_effect_) {
    State& state = *interpreter.state_;
    if (state.held_changes++ == 0) state.bytes_before_changes = bytes_before;
  }
  // The records have kept the overwritten values alive.
  ~Change() override {
    if (!alive_) return;
    interpreter_.Release(record_);
    State& state = *interpreter_.state_;
    --state.held_changes;
    if (state.held_changes == 0 && interpreter_.run_ == nullptr &&
        HasGrownMuch(state.bytes_before_changes, state.memory.used()))
      interpreter_.Collect();
  }

  void Undo() override {
    if (!alive_ || interpreter_.changes_in_effect_ != number_ || interpreter_.run_ != nullptr)
      return;
    --interpreter_.changes_in_effect_;
    VariableJournal::Restore(interpreter_.state_->lua.get(), record_);
    interpreter_.Release(std::exchange(record_, LUA_NOREF));
    interpreter_.EndWork(bytes_before_);  // What the run has stored is garbage now.
  }

 private:
  Interpreter& interpreter_;
  const base::Lifetime::Token alive_;
  int record_;
  const size_t bytes_before_;
  const uint64_t number_;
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
  assert(kind_ == Kind::kScript && run_ == nullptr);
  Open();
}

void Interpreter::Collect() {
  lua_State* lua = state_->lua.get();
  if (kind_ == Kind::kScript) {
    PushRealGlobals(lua);
    for (const char* name : {"KEYS", "ARGV"}) {
      lua_pushnil(lua);
      lua_setfield(lua, -2, name);
    }
    lua_pop(lua, 1);
  }
  std::string().swap(reply_);
  // Each collection only halves Lua's string table and its buffer for concatenation.
  for (size_t before = SIZE_MAX; memory_bytes() + base::kUnreservedBytes < before - before / 8;) {
    before = memory_bytes();
    lua_gc(lua, LUA_GCCOLLECT, 0);
  }
}

// Lua collects only while scripts run, so the garbage of a large one might stay for ever.
void Interpreter::EndWork(size_t bytes_before) {
  if (state_->memory.TakeNeedsCollection() || HasGrownMuch(bytes_before, memory_bytes())) Collect();
  state_->memory.SetBudget(base::kUnlimitedMemory, 0);
}

std::expected<int, std::string> Interpreter::Compile(std::string_view text, const char* name,
                                                     base::BudgetRef budget) {
  lua_State* lua = state_->lua.get();
  const size_t bytes_before = memory_bytes();
  std::expected<int, std::string> function;
  state_->memory.SetBudget(budget, bytes_before);
  if (scripting::Compile(lua, text, name)) {
    function = luaL_ref(lua, LUA_REGISTRYINDEX);
  } else {
    function = std::unexpected(std::string(lua_tostring(lua, -1)));
    lua_pop(lua, 1);
  }
  EndWork(bytes_before);
  return function;
}

void Interpreter::Run(scripting::Run& run, int function, std::span<const std::string_view> keys,
                      std::span<const std::string_view> args) {
  assert(run_ == nullptr && "a script cannot start another one");
  run_ = &run;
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
    state_->variables.Begin(lua);
    lua_rawgeti(lua, LUA_REGISTRYINDEX, function);
    PushArray(lua, keys);
    PushArray(lua, args);
    arguments = 2;
  }
  lua_sethook(lua, OnHook, LUA_MASKCOUNT, kInstructionsPerHook);
  const size_t excess =
      kind_ == Kind::kFunction ? bytes_before - std::min(bytes_before, kFunctionHeapFreeBytes) : 0;
  state_->memory.SetBudget(run.call.memory(), memory_bytes() - std::min(memory_bytes(), excess));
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
  if (std::exchange(takes_long_, false)) host_->OnEnded();
  const std::optional<int> record =
      kind_ == Kind::kFunction ? state_->variables.End(lua) : std::nullopt;
  EndWork(bytes_before);
  if (record) HandOverChange(run, *record, bytes_before);
  // By itself, Lua collects only once the heap has doubled. That suffices for a small heap.
  constexpr int kRunsPerStep = 50;
  constexpr size_t kSmallHeapBytes = 1 << 20;
  if (memory_bytes() > kSmallHeapBytes && ++runs_ % kRunsPerStep == 0)
    lua_gc(lua, LUA_GCSTEP, kRunsPerStep);
}

void Interpreter::HandOverChange(const scripting::Run& run, int record, size_t bytes_before) {
  auto change = std::make_unique<Change>(*this, record, bytes_before);
  if (run.elsewhere) return change->Undo();
  run.call.runner()->HoldVariables(std::move(change));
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

std::expected<std::vector<Interpreter::Registered>, std::string> Interpreter::Load(
    std::string_view text, std::chrono::milliseconds limit, base::BudgetRef budget) {
  assert(kind_ == Kind::kFunction && run_ == nullptr);
  lua_State* lua = state_->lua.get();
  std::vector<Registered> registered;
  std::string error;
  const LoadGlobals globals(lua, *this);
  const size_t bytes_before = memory_bytes();
  state_->memory.SetBudget(budget, bytes_before);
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
  EndWork(bytes_before);
  if (error.empty()) return registered;
  for (const Registered& one : registered) Release(one.callback);
  return std::unexpected(std::move(error));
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
