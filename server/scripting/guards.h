// Guards against bugs in the distribution's Lua libraries that let a script crash or take over the
// process.
//
// The distribution's packages lack the patches that Redis has in its own copies.
#pragma once

#include "server/scripting/lua_api.h"

namespace server::scripting {

// Wraps the affected functions in the globals.
void GuardFunctions(lua_State* lua);

}  // namespace server::scripting
