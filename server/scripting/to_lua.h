// Converts command replies to Lua values, as Redis 7.0 does (script_lua.c).
#pragma once

#include <string_view>

#include "server/scripting/lua_api.h"

namespace server::scripting {

// `reply` must be one complete reply from this server. Pushes one value.
void PushReply(lua_State* lua, std::string_view reply);

}  // namespace server::scripting
