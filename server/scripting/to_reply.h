// Converts Lua values to replies, as Redis 7.0 does (script_lua.c, luaReplyToRedisReply).
#pragma once

#include <string_view>

#include "resp/writer.h"
#include "server/scripting/lua_api.h"

namespace server::scripting {

// Pops the value on top of the stack. `script_version` is the version set by redis.setresp.
void TakeAsReply(lua_State* lua, int script_version, resp::Writer& reply);

// Replies with a script's error text, without leading and trailing line breaks.
void ReplyError(resp::Writer& reply, std::string_view text);

}  // namespace server::scripting
