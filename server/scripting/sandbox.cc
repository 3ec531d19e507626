#include "server/scripting/sandbox.h"

#include <cassert>

#include "server/scripting/compile.h"
#include "server/scripting/guards.h"
#include "server/scripting/json.h"
#include "server/scripting/read_only.h"
#include "server/scripting/string_table.h"

extern "C" {
#include <lua-bitop.h>

#include "base/clock.h"
}

namespace server::scripting {
namespace {

char real_globals;  // Key in the registry.

void Open(lua_State* lua, const char* name, lua_CFunction library) {
  lua_pushcfunction(lua, library);
  lua_pushstring(lua, name);
  lua_call(lua, 1, 0);
}

void OpenAs(lua_State* lua, const char* name, lua_CFunction library) {
  lua_pushcfunction(lua, library);
  lua_call(lua, 0, 1);
  lua_setglobal(lua, name);
}

int ProcessorSeconds(lua_State* lua) {
  lua_pushnumber(lua, static_cast<lua_Number>(base::ReadProcessCpuMicros()) / 1'000'000);
  return 1;
}

// As in Redis 8 and Valkey, `os` has only `clock`.
int OpenOs(lua_State* lua) {
  lua_newtable(lua);
  lua_pushcfunction(lua, ProcessorSeconds);
  lua_setfield(lua, -2, "clock");
  return 1;
}

// Errors are tables since Redis 7, but pcall still returns their text.
int ProtectedCall(lua_State* lua) {
  luaL_checkany(lua, 1);
  if (lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0) == 0) {
    lua_pushboolean(lua, 1);
    lua_insert(lua, 1);
    return lua_gettop(lua);
  }
  if (lua_istable(lua, -1)) {
    lua_getfield(lua, -1, "err");
    if (lua_isstring(lua, -1) == 0) lua_pop(lua, 1);
  }
  lua_pushboolean(lua, 0);
  lua_insert(lua, -2);
  return 2;
}

int GlobalIsMissing(lua_State* lua) {
  const char* name = lua_tostring(lua, 2);
  if (name == nullptr) {
    return luaL_error(lua, "Second argument to luaProtectedTableError must be a string or number");
  }
  return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'", name);
}

}  // namespace

LuaState NewState(Random& random, LuaMemory& memory) {
  LuaState state(lua_newstate(LuaMemory::Allocate, &memory));
  lua_State* lua = state.get();
  assert(lua != nullptr);
  CheckStringTable(lua);
  Open(lua, "", luaopen_base);
  Open(lua, LUA_TABLIBNAME, luaopen_table);
  Open(lua, LUA_STRLIBNAME, luaopen_string);
  Open(lua, LUA_MATHLIBNAME, luaopen_math);
  OpenAs(lua, "bit", luaopen_bit);
  OpenAs(lua, "cjson", OpenJson);
  OpenAs(lua, "cmsgpack", OpenMsgPack);
  OpenAs(lua, "struct", OpenStruct);
  OpenAs(lua, "os", OpenOs);
  for (const char* name : {"dofile", "loadfile", "print", "getfenv", "setfenv", "newproxy"}) {
    lua_pushnil(lua);
    lua_setglobal(lua, name);
  }
  lua_getglobal(lua, "math");
  SetRandom(lua, random);
  lua_pop(lua, 1);
  lua_pushcfunction(lua, ProtectedCall);
  lua_setglobal(lua, "pcall");
  GuardFunctions(lua);
  ReplaceLoadFunctions(lua);
  ReplaceTableFunctions(lua);
  return state;
}

void RefuseMissing(lua_State* lua) {
  lua_newtable(lua);
  lua_pushcfunction(lua, GlobalIsMissing);
  lua_setfield(lua, -2, "__index");
  lua_setmetatable(lua, -2);
}

void LockGlobals(lua_State* lua) {
  lua_pushnil(lua);
  lua_setglobal(lua, "_G");  // Restored below.
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  lua_pushnil(lua);
  while (lua_next(lua, -2) != 0) {
    if (!lua_istable(lua, -1)) {
      lua_pop(lua, 1);
      continue;
    }
    MakeReadOnly(lua);
    lua_pushvalue(lua, -2);
    lua_insert(lua, -2);  // Stack: globals, key, key, proxy. lua_next allows updating a field.
    lua_rawset(lua, -4);
  }
  lua_getfield(lua, -1, "string");
  ProtectStringMetatable(lua);
  lua_pop(lua, 1);

  RefuseMissing(lua);
  lua_pushlightuserdata(lua, &real_globals);
  lua_pushvalue(lua, -2);
  lua_rawset(lua, LUA_REGISTRYINDEX);
  lua_pushvalue(lua, -1);
  MakeReadOnly(lua);  // Stack: globals, proxy.
  lua_pushliteral(lua, "_G");
  lua_pushvalue(lua, -2);
  lua_rawset(lua, -4);
  lua_replace(lua, LUA_GLOBALSINDEX);
  lua_pop(lua, 1);
}

void PushRealGlobals(lua_State* lua) {
  lua_pushlightuserdata(lua, &real_globals);
  lua_rawget(lua, LUA_REGISTRYINDEX);
}

}  // namespace server::scripting
