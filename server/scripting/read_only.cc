#include "server/scripting/read_only.h"

#include "server/scripting/variable_journal.h"

namespace server::scripting {
namespace {

// The slots of a proxy's metatable, which scripts never see.
enum Slot { kMark = 1, kReal, kVisibleMetatable };

char mark;              // Its address identifies a proxy's metatable.
char string_metatable;  // The registry key of the result of getmetatable("").

constexpr const char* kRefusal = "Attempt to modify a readonly table";

int RefuseAssignment(lua_State* lua) { return luaL_error(lua, "%s", kRefusal); }

// Pushes a slot of the proxy's metatable. Returns false if the value is not a proxy.
bool PushSlot(lua_State* lua, int index, Slot slot) {
  if (!lua_istable(lua, index) || lua_getmetatable(lua, index) == 0) return false;
  lua_rawgeti(lua, -1, kMark);
  const bool ours = lua_touserdata(lua, -1) == &mark;
  lua_pop(lua, 1);
  if (!ours) {
    lua_pop(lua, 1);
    return false;
  }
  lua_rawgeti(lua, -1, slot);
  lua_remove(lua, -2);
  return true;
}

int CallOriginal(lua_State* lua) { return lua_tocfunction(lua, lua_upvalueindex(1))(lua); }

// rawget, next and the like see the real table.
int LookThrough(lua_State* lua) {
  if (PushSlot(lua, 1, kReal)) lua_replace(lua, 1);
  return CallOriginal(lua);
}

// rawset, setmetatable and the like fail on a proxy.
int Refuse(lua_State* lua) {
  if (!PushSlot(lua, 1, kReal)) return CallOriginal(lua);
  lua_pushstring(lua, kRefusal);
  return lua_error(lua);
}

int SetMetatable(lua_State* lua) {
  if (VariableJournal* journal = VariableJournal::Of(lua)) journal->BeforeSetMetatable(lua, 1);
  return Refuse(lua);
}

// Its upvalue is our `next`.
int Pairs(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_pushvalue(lua, 1);
  lua_pushnil(lua);
  return 3;
}

int GetMetatable(lua_State* lua) {
  if (PushSlot(lua, 1, kVisibleMetatable)) return 1;
  if (lua_type(lua, 1) != LUA_TSTRING) return CallOriginal(lua);
  lua_pushlightuserdata(lua, &string_metatable);
  lua_rawget(lua, LUA_REGISTRYINDEX);
  return 1;
}

// Replaces a function of the table on top of the stack by one that may call it.
void Replace(lua_State* lua, const char* name, lua_CFunction by) {
  lua_getfield(lua, -1, name);
  lua_pushcclosure(lua, by, 1);
  lua_setfield(lua, -2, name);
}

}  // namespace

void MakeReadOnly(lua_State* lua) {
  lua_newtable(lua);           // Stack: real table, proxy.
  lua_createtable(lua, 3, 2);  // Its metatable.
  lua_pushlightuserdata(lua, &mark);
  lua_rawseti(lua, -2, kMark);
  lua_pushvalue(lua, -3);
  lua_rawseti(lua, -2, kReal);
  if (lua_getmetatable(lua, -3) != 0) {
    MakeReadOnly(lua);
    lua_rawseti(lua, -2, kVisibleMetatable);
  }
  lua_pushvalue(lua, -3);
  lua_setfield(lua, -2, "__index");
  lua_pushcfunction(lua, RefuseAssignment);
  lua_setfield(lua, -2, "__newindex");
  lua_setmetatable(lua, -2);
  lua_remove(lua, -2);
}

void Redirect(lua_State* lua, int index) {
  lua_getmetatable(lua, index);
  lua_pushvalue(lua, -2);
  lua_rawseti(lua, -2, kReal);
  lua_pushvalue(lua, -2);
  lua_setfield(lua, -2, "__index");
  lua_pop(lua, 2);
}

void ReplaceTableFunctions(lua_State* lua) {
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  Replace(lua, "next", LookThrough);
  Replace(lua, "rawget", LookThrough);
  Replace(lua, "rawset", Refuse);
  Replace(lua, "setmetatable", SetMetatable);
  Replace(lua, "getmetatable", GetMetatable);
  lua_getfield(lua, -1, "next");
  lua_pushcclosure(lua, Pairs, 1);
  lua_setfield(lua, -2, "pairs");
  lua_getfield(lua, -1, "table");
  Replace(lua, "insert", Refuse);
  Replace(lua, "foreach", LookThrough);
  lua_pop(lua, 2);
}

void ProtectStringMetatable(lua_State* lua) {
  lua_pushlightuserdata(lua, &string_metatable);
  lua_createtable(lua, 0, 1);
  lua_pushvalue(lua, -3);
  lua_setfield(lua, -2, "__index");
  MakeReadOnly(lua);
  lua_rawset(lua, LUA_REGISTRYINDEX);
}

}  // namespace server::scripting
