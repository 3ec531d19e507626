// The `redis` table: the server's API for scripts.
#pragma once

struct lua_State;

namespace server::scripting {

class Interpreter;

// `interpreter` outlives the state.
void PushRedisTable(lua_State* lua, Interpreter& interpreter);
// Adds the part that is available while a library loads: redis.log and the version.
void SetLogAndVersion(lua_State* lua, Interpreter& interpreter);
// Valkey's name for `redis` is `server`. Adds it to the globals on top of the stack.
void AddValkeyAlias(lua_State* lua);

}  // namespace server::scripting
