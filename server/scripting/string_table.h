// Replaces Lua's function that interns strings, so that all their bytes are hashed.
//
// Lua 5.1 hashes at most 32 bytes of a string. Records that differ only in an id then collide, and
// reading n of them takes n * n steps. The linker redirects Lua's own calls
// (tools/cmake/lua.cmake).
//
// LuaJIT has no such collisions and is faster, but existing scripts would fail or return other
// results. For example, it refuses escapes such as '\-', its `pairs` has another order in each
// process, it rounds differently in string.format, and it lacks `arg` in functions with `...`.
#pragma once

#include "server/scripting/lua_api.h"

namespace server::scripting {

// Asserts that the linked Lua has the memory layout that the replacement assumes.
void CheckStringTable(lua_State* lua);

}  // namespace server::scripting
