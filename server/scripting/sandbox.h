// A Lua state with only the libraries that Redis offers: no files or processes. The
// globals are read-only, so that scripts cannot affect each other.
//
// Offer every global that Redis and Valkey have. If a function library in one of their files uses a
// missing global while it loads, the whole file fails to load.
#pragma once

#include "server/scripting/lua_api.h"
#include "server/scripting/lua_memory.h"
#include "server/scripting/random.h"

namespace server::scripting {

// Opens the standard libraries, bit, cjson, cmsgpack and struct. Both arguments must outlive the
// state.
LuaState NewState(Random& random, LuaMemory& memory);

// Makes it an error to read a missing field of the table on top of the stack.
void RefuseMissing(lua_State* lua);

// Makes the globals and all tables in them read-only. The real table moves to the registry, and
// scripts see later changes to it.
void LockGlobals(lua_State* lua);
void PushRealGlobals(lua_State* lua);

// The Lua libraries of Redis that no package provides. Each pushes its table.
// "cmsgpack": MessagePack.
int OpenMsgPack(lua_State* lua);
// "struct": numbers and strings as the bytes of a C struct.
int OpenStruct(lua_State* lua);

}  // namespace server::scripting
