#include "server/scripting/register_function.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "server/call/numbers.h"
#include "server/scripting/interpreter.h"
#include "server/scripting/lua_errors.h"
#include "server/scripting/read_only.h"
#include "server/scripting/redis_table.h"
#include "server/scripting/sandbox.h"
#include "server/scripting/shebang.h"

namespace server::scripting {
namespace {

using commands::EqualsIgnoreCase;

// Converts a copy of a string or number, because Lua would convert a numeric key in place.
std::optional<std::string> CopyString(lua_State* lua, int index) {
  if (lua_isstring(lua, index) == 0) return std::nullopt;
  lua_pushvalue(lua, index);
  std::string text(ToString(lua, -1));
  lua_pop(lua, 1);
  return text;
}

// Reads the table on top of the stack, such as {"no-writes", "allow-oom"}.
bool ReadFlags(lua_State* lua, uint32_t& flags) {
  for (int i = 1;; ++i) {
    lua_rawgeti(lua, -1, i);
    const bool ends = lua_isnil(lua, -1);
    const std::optional<std::string> name = CopyString(lua, -1);
    lua_pop(lua, 1);
    if (ends) return true;
    if (!name) return false;
    const auto* known = std::ranges::find_if(
        kScriptFlagNames, [&](const FlagName& flag) { return EqualsIgnoreCase(*name, flag.name); });
    if (known == std::end(kScriptFlagNames)) return false;
    flags |= known->flag;
  }
}

// The following functions return an error text or an empty string. They raise no Lua errors.

// The argument `name`, whose value is on top of the stack.
std::string_view ReadArgument(lua_State* lua, const std::string& name,
                              std::optional<std::string>& function_name,
                              Interpreter::Registered& added) {
  if (EqualsIgnoreCase(name, "function_name")) {
    function_name = CopyString(lua, -1);
    if (function_name) return {};
    return "ERR function_name argument given to redis.register_function must be a string";
  }
  if (EqualsIgnoreCase(name, "description")) {
    added.function.description = CopyString(lua, -1);
    if (added.function.description) return {};
    return "ERR description argument given to redis.register_function must be a string";
  }
  if (EqualsIgnoreCase(name, "callback")) {
    if (!lua_isfunction(lua, -1)) {
      return "ERR callback argument given to redis.register_function must be a function";
    }
    lua_pushvalue(lua, -1);
    added.callback = luaL_ref(lua, LUA_REGISTRYINDEX);
    return {};
  }
  if (EqualsIgnoreCase(name, "flags")) {
    if (!lua_istable(lua, -1)) {
      return "ERR flags argument to redis.register_function must be a table representing function "
             "flags";
    }
    return ReadFlags(lua, added.function.flags) ? "" : "ERR unknown flag given";
  }
  return "ERR unknown argument given to redis.register_function";
}

// register_function{function_name = ..., callback = ..., flags = ..., description = ...}
std::string_view ReadNamed(lua_State* lua, Interpreter::Registered& added) {
  if (!lua_istable(lua, 1)) {
    return "ERR calling redis.register_function with a single argument is only applicable to Lua "
           "table (representing named arguments).";
  }
  std::optional<std::string> name;
  lua_pushnil(lua);
  while (lua_next(lua, 1) != 0) {
    const std::optional<std::string> key = CopyString(lua, -2);
    if (!key) return "ERR named argument key given to redis.register_function is not a string";
    const std::string_view error = ReadArgument(lua, *key, name, added);
    if (!error.empty()) return error;
    lua_pop(lua, 1);
  }
  if (!name) return "ERR redis.register_function must get a function name argument";
  if (added.callback == LUA_NOREF) {
    return "ERR redis.register_function must get a callback argument";
  }
  added.function.name = std::move(*name);
  return {};
}

// register_function(name, callback)
std::string_view ReadInOrder(lua_State* lua, Interpreter::Registered& added) {
  std::optional<std::string> name = CopyString(lua, 1);
  if (!name) return "ERR first argument to redis.register_function must be a string";
  if (!lua_isfunction(lua, 2)) {
    return "ERR second argument to redis.register_function must be a function";
  }
  added.function.name = std::move(*name);
  lua_pushvalue(lua, 2);
  added.callback = luaL_ref(lua, LUA_REGISTRYINDEX);
  return {};
}

std::string_view Register(lua_State* lua, std::vector<Interpreter::Registered>& all) {
  Interpreter::Registered added{.function = {}, .callback = LUA_NOREF};
  const int count = lua_gettop(lua);
  std::string_view error = "ERR wrong number of arguments to redis.register_function";
  if (count == 1) error = ReadNamed(lua, added);
  if (count == 2) error = ReadInOrder(lua, added);
  const std::string& name = added.function.name;
  if (error.empty() && !IsFunctionName(name)) error = kBadFunctionName;
  const auto has_name = [&name](const auto& other) { return other.function.name == name; };
  if (error.empty() && std::ranges::any_of(all, has_name)) {
    error = "ERR Function already exists in the library";
  }
  if (error.empty()) {
    all.push_back(std::move(added));
  } else {
    luaL_unref(lua, LUA_REGISTRYINDEX, added.callback);
  }
  return error;
}

int RegisterFunction(lua_State* lua) {
  auto& interpreter = *static_cast<Interpreter*>(lua_touserdata(lua, lua_upvalueindex(1)));
  const std::string_view error =
      interpreter.registered() != nullptr
          ? Register(lua, *interpreter.registered())
          : "ERR redis.register_function can only be called on FUNCTION LOAD command";
  if (error.empty()) return 0;
  PushError(lua, error);
  return lua_error(lua);
}

}  // namespace

LoadGlobals::LoadGlobals(lua_State* lua, Interpreter& interpreter) : lua_(lua) {
  lua_newtable(lua);
  lua_newtable(lua);
  SetLogAndVersion(lua, interpreter);
  lua_pushlightuserdata(lua, &interpreter);
  lua_pushcclosure(lua, RegisterFunction, 1);
  lua_setfield(lua, -2, "register_function");
  RefuseMissing(lua);
  MakeReadOnly(lua);
  lua_setfield(lua, -2, "redis");
  AddValkeyAlias(lua);
  RefuseMissing(lua);
  Redirect(lua, LUA_GLOBALSINDEX);
}

LoadGlobals::~LoadGlobals() {
  PushRealGlobals(lua_);
  Redirect(lua_, LUA_GLOBALSINDEX);
}

}  // namespace server::scripting
