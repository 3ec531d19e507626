#include "server/scripting/lua_errors.h"

namespace server::scripting {

bool HasErrorCode(std::string_view text) { return text.find(' ') != std::string_view::npos; }

void PushError(lua_State* lua, std::string_view text) {
  lua_createtable(lua, 0, 2);
  PushString(lua, text);
  lua_setfield(lua, -2, "err");
}

void PushCommandError(lua_State* lua, std::string_view text) {
  PushError(lua, text);
  lua_pushboolean(lua, 1);
  lua_setfield(lua, -2, "ignore_error_stats_update");
}

std::string TextOfError(lua_State* lua) {
  if (lua_isstring(lua, -1) != 0) return std::string("ERR ") + lua_tostring(lua, -1);
  std::string text;
  if (!lua_istable(lua, -1)) return text;
  lua_pushliteral(lua, "err");
  lua_rawget(lua, -2);
  if (lua_isstring(lua, -1) != 0) text = lua_tostring(lua, -1);
  lua_pop(lua, 1);
  return text;
}

int DescribeError(lua_State* lua) {
  lua_settop(lua, 1);
  // Report the location in the script, not in the C function that it called.
  lua_Debug at;
  bool known = lua_getstack(lua, 1, &at) != 0 && lua_getinfo(lua, "Sl", &at) != 0;
  if (known && *at.what == 'C') {
    known = lua_getstack(lua, 2, &at) != 0 && lua_getinfo(lua, "Sl", &at) != 0;
  }
  if (!lua_istable(lua, 1)) {
    lua_newtable(lua);
    lua_pushliteral(lua, "ERR ");
    lua_getglobal(lua, "tostring");
    lua_pushvalue(lua, 1);
    lua_call(lua, 1, 1);
    lua_concat(lua, 2);
    lua_setfield(lua, -2, "err");
  }
  if (known) {
    lua_pushstring(lua, at.source);
    lua_setfield(lua, -2, "source");
    lua_pushinteger(lua, at.currentline);
    lua_setfield(lua, -2, "line");
  }
  return 1;
}

}  // namespace server::scripting
