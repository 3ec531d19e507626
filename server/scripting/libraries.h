// The Lua libraries of Redis that no package provides. Each lua_CFunction pushes its library's
// table.
#pragma once

#include "server/scripting/lua_api.h"

namespace server::scripting {

// "cmsgpack": MessagePack.
int OpenMsgPack(lua_State* lua);
// "struct": numbers and strings as the bytes of a C struct.
int OpenStruct(lua_State* lua);

}  // namespace server::scripting
