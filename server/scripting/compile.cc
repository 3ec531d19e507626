#include "server/scripting/compile.h"

#include <utility>

#include "server/scripting/lua_memory.h"

namespace server::scripting {
namespace {

// Lua detects bytecode by its first byte. A leading space turns it into a syntax error.
constexpr const char* kNoBytecode = " ";
bool IsBytecode(std::string_view text) { return text.starts_with(LUA_SIGNATURE[0]); }

struct Text {
  std::string_view first;
  std::string_view rest;
};

const char* ReadText(lua_State* /*lua*/, void* data, size_t* size) {
  auto& text = *static_cast<Text*>(data);
  const std::string_view part = text.first.empty() ? text.rest : text.first;
  (text.first.empty() ? text.rest : text.first) = {};
  *size = part.size();
  return part.empty() ? nullptr : part.data();
}

int LoadString(lua_State* lua) {
  luaL_checkstring(lua, 1);
  const std::string_view text = ToString(lua, 1);
  const char* name = luaL_optstring(lua, 2, text.data());
  if (Compile(lua, text, name)) return 1;
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

// The reader for `load`: it calls the script's function for each piece of source.
struct Pieces {
  static constexpr int kFunction = 1;
  static constexpr int kPiece = 3;  // This stack slot keeps a piece alive until the next read.

  static const char* Read(lua_State* lua, void* data, size_t* size) {
    auto& pieces = *static_cast<Pieces*>(data);
    if (std::exchange(pieces.held_back, false)) return lua_tolstring(lua, kPiece, size);
    luaL_checkstack(lua, 2, "too many nested functions");
    lua_pushvalue(lua, kFunction);
    lua_call(lua, 0, 1);
    if (lua_isnil(lua, -1)) return nullptr;
    if (lua_isstring(lua, -1) == 0) luaL_error(lua, "reader function must return a string");
    lua_replace(lua, kPiece);
    const char* piece = lua_tolstring(lua, kPiece, size);
    if (!std::exchange(pieces.begun, true) && IsBytecode({piece, *size})) {
      pieces.held_back = true;
      *size = 1;
      return kNoBytecode;
    }
    return piece;
  }

  bool begun = false;
  bool held_back = false;
};

int Load(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TFUNCTION);
  const char* name = luaL_optstring(lua, 2, "=(load)");
  lua_settop(lua, Pieces::kPiece);
  lua_pushstring(lua, name);  // See Compile.
  lua_replace(lua, 2);
  Pieces pieces;
  if (lua_load(lua, Pieces::Read, &pieces, name) == 0) return 1;
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

}  // namespace

bool Compile(lua_State* lua, std::string_view text, const char* name) {
  Text parts{.first = IsBytecode(text) ? kNoBytecode : "", .rest = text};
  // Keep the name on the stack: Lua may collect its own copy while parsing (CVE-2025-49844).
  lua_pushstring(lua, name);
  LuaMemory& memory = LuaMemory::Of(lua);
  const bool was_limited = memory.limited();
  memory.set_limited(true);  // lua_load is a protected call.
  const bool compiled = lua_load(lua, ReadText, &parts, name) == 0;
  memory.set_limited(was_limited);
  lua_remove(lua, -2);
  return compiled;
}

void ReplaceLoadFunctions(lua_State* lua) {
  lua_pushcfunction(lua, Load);
  lua_setglobal(lua, "load");
  lua_pushcfunction(lua, LoadString);
  lua_setglobal(lua, "loadstring");
}

}  // namespace server::scripting
