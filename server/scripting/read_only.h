// Read-only tables, which standard Lua lacks.
//
// A script gets an empty proxy instead of each table. Reads fall through to the real table. Writes
// are refused by __newindex, because the proxy has no keys. Functions that bypass metatables (next,
// rawget, rawset, table.insert ...) are replaced, so scripts can neither detect the proxy nor reach
// the real table.
#pragma once

#include "server/scripting/lua_api.h"

namespace server::scripting {

// Replaces the table on top of the stack with its proxy. The table's metatable stays readable
// through the proxy.
void MakeReadOnly(lua_State* lua);

// Pops a table and makes it the target of the proxy at `index`.
void Redirect(lua_State* lua, int index);

// Replaces the standard functions that bypass metatables, in the globals.
void ReplaceTableFunctions(lua_State* lua);

// Makes getmetatable("") return a read-only table whose __index is the table on top of the stack.
void ProtectStringMetatable(lua_State* lua);

}  // namespace server::scripting
