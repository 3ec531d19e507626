// The distribution's cjson, with a guard against oversized results and with Redis's array marks.
//
// Lua has only one empty table, which cjson encodes as {}. A table whose metatable has
// `__is_cjson_array` is encoded as an array instead. After cjson.decode_array_with_array_mt(true),
// decoded arrays have such a metatable.
//
// Like cjson's other options, this one belongs to one thread's interpreter. Each script that needs
// it must therefore set it.
#pragma once

#include "server/scripting/lua_api.h"

namespace server::scripting {

// Pushes a new instance of the library.
int OpenJson(lua_State* lua);

}  // namespace server::scripting
