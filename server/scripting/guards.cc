#include "server/scripting/guards.h"

#include <cmath>
#include <cstdint>
#include <string_view>

#include "server/scripting/lua_memory.h"

namespace server::scripting {
namespace {

// The wrapped functions use no upvalues, so they can run in this stack frame.
int CallReplaced(lua_State* lua) { return lua_tocfunction(lua, lua_upvalueindex(1))(lua); }

// Matching recurses as deep as the pattern is long. Lua 5.2 limits the depth, but 5.1 does not.
int GuardPattern(lua_State* lua) {
  constexpr size_t kPatternMax = 10'000;  // Bytes: some 2 MB of the stack.
  constexpr std::string_view kSpecials = "^$*+?.([%-";
  if (lua_type(lua, 2) == LUA_TSTRING) {
    const std::string_view pattern = ToString(lua, 2);
    if (pattern.size() > kPatternMax && pattern.find_first_of(kSpecials) != std::string::npos &&
        lua_toboolean(lua, 4) == 0) {
      return luaL_error(lua, "pattern too complex");
    }
  }
  return CallReplaced(lua);
}

// unpack counts its results in an int without an overflow check (CVE-2025-46817).
int GuardUnpack(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const int first = luaL_optint(lua, 2, 1);
  const int last =
      lua_isnoneornil(lua, 3) ? static_cast<int>(lua_objlen(lua, 1)) : luaL_checkint(lua, 3);
  if (int64_t{last} - first >= INT32_MAX) return luaL_error(lua, "too many results to unpack");
  return CallReplaced(lua);
}

// bit.tohex negates its second argument, which overflows for INT32_MIN (CVE-2024-31449).
int GuardDigits(lua_State* lua) {
  constexpr double kWholeMax = 1LL << 51;  // The library's limit for exact integers.
  if (lua_isnumber(lua, 2) != 0) {
    const double digits = std::nearbyint(lua_tonumber(lua, 2));
    const bool is_whole = std::fabs(digits) < kWholeMax;
    const auto wrapped = is_whole ? static_cast<int32_t>(static_cast<int64_t>(digits)) : 8;
    lua_pushinteger(lua, wrapped == INT32_MIN ? INT32_MIN + 1 : wrapped);
    lua_replace(lua, 2);
  }
  return CallReplaced(lua);
}

// Whether the value on top of the stack fits in `left` bytes of JSON. Subtracts its size from
// `left`. cjson itself refuses excessive nesting.
bool FitsJson(lua_State* lua, int64_t& left, int depth) {
  constexpr int kDepthMax = 1000;
  constexpr int64_t kNumberMax = 32;
  left -= kNumberMax;
  if (lua_type(lua, -1) == LUA_TSTRING) left -= static_cast<int64_t>(lua_objlen(lua, -1)) * 6;
  if (left < 0) return false;
  if (!lua_istable(lua, -1) || depth == kDepthMax || lua_checkstack(lua, 3) == 0) return true;
  lua_pushnil(lua);
  while (lua_next(lua, -2) != 0) {
    if (!FitsJson(lua, left, depth + 1)) return false;
    lua_pop(lua, 1);
    if (lua_type(lua, -1) == LUA_TSTRING) left -= static_cast<int64_t>(lua_objlen(lua, -1)) * 6;
  }
  return left >= 0;
}

// cjson counts its output bytes in an int without an overflow check (CVE-2022-24834).
int GuardEncode(lua_State* lua) {
  constexpr int64_t kJsonBytesMax = 1 << 30;
  int64_t left = kJsonBytesMax;
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  if (!FitsJson(lua, left, 0)) return luaL_error(lua, "Cannot serialise, too large");
  // cjson ends the process if its buffer cannot grow.
  if (!BufferLimit(lua).Allows(static_cast<size_t>(kJsonBytesMax - left)))
    return luaL_error(lua, "not enough memory");
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, 1, 1);
  return 1;
}

// Wraps a function of the table on top of the stack.
void GuardField(lua_State* lua, const char* name, lua_CFunction guard) {
  lua_getfield(lua, -1, name);
  lua_pushcclosure(lua, guard, 1);
  lua_setfield(lua, -2, name);
}

// cjson.new returns another instance, which needs the same guards.
int GuardNew(lua_State* lua) {
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_call(lua, 0, 1);
  GuardField(lua, "encode", GuardEncode);
  GuardField(lua, "new", GuardNew);
  return 1;
}

void Guard(lua_State* lua, const char* library, const char* name, lua_CFunction guard) {
  lua_getglobal(lua, library);
  GuardField(lua, name, guard);
  lua_pop(lua, 1);
}

}  // namespace

void GuardFunctions(lua_State* lua) {
  lua_getglobal(lua, "unpack");
  lua_pushcclosure(lua, GuardUnpack, 1);
  lua_setglobal(lua, "unpack");
  for (const char* name : {"find", "match", "gmatch", "gsub"}) {
    Guard(lua, "string", name, GuardPattern);
  }
  Guard(lua, "bit", "tohex", GuardDigits);
  Guard(lua, "cjson", "encode", GuardEncode);
  Guard(lua, "cjson", "new", GuardNew);
}

}  // namespace server::scripting
