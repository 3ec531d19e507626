// Compiles scripts from source only. Crafted bytecode can escape the sandbox, so Redis refuses it
// too.
#pragma once

#include <string_view>

#include "server/scripting/lua_api.h"

namespace server::scripting {

// Like luaL_loadbuffer. Pushes the function, or pushes the error message and returns false.
bool Compile(lua_State* lua, std::string_view text, const char* name);

// Replaces load and loadstring in the globals.
void ReplaceLoadFunctions(lua_State* lua);

}  // namespace server::scripting
