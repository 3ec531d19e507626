// The Lua headers, and helpers that this folder shares.
//
// Lua raises errors with longjmp, which skips C++ destructors. A function that Lua calls must hold
// no object with a destructor when it raises an error or calls anything that may.
#pragma once

#include <cstdint>
#include <lua.hpp>
#include <memory>
#include <string_view>

namespace server::scripting {

struct CloseLua {
  void operator()(lua_State* lua) const {
    lua_gc(lua, LUA_GCCOLLECT,
           0);  // Closing mid-collection frees live data (CVE-2024-46981).
    lua_close(lua);
  }
};
using LuaState = std::unique_ptr<lua_State, CloseLua>;

inline void PushString(lua_State* lua, std::string_view bytes) {
  lua_pushlstring(lua, bytes.data(), bytes.size());
}

// The value must be a string or a number.
inline std::string_view ToString(lua_State* lua, int index) {
  size_t size = 0;
  const char* bytes = lua_tolstring(lua, index, &size);
  return {bytes, size};
}

// C leaves out-of-range conversions to integers undefined, but clients rely on the results that
// Redis gets from its CPUs.
inline constexpr double kTwoTo63 = 9223372036854775808.0;

// Returns INT64_MIN if the number is out of range.
constexpr int64_t ToInteger(double number) {
  return number >= -kTwoTo63 && number < kTwoTo63 ? static_cast<int64_t>(number) : INT64_MIN;
}

constexpr uint64_t ToUnsigned(double number) {
  if (!(number >= kTwoTo63)) return static_cast<uint64_t>(ToInteger(number));
  return number < 2 * kTwoTo63 ? static_cast<uint64_t>(number) : 0;
}

}  // namespace server::scripting
