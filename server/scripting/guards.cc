#include "server/scripting/guards.h"

#include <cmath>
#include <cstdint>
#include <string_view>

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

void Guard(lua_State* lua, const char* library, const char* name, lua_CFunction guard) {
  lua_getglobal(lua, library);
  lua_getfield(lua, -1, name);
  lua_pushcclosure(lua, guard, 1);
  lua_setfield(lua, -2, name);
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
}

}  // namespace server::scripting
