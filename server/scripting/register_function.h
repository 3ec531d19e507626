// The globals of a library while it loads: only the `redis` table, with register_function.
#pragma once

struct lua_State;

namespace server::scripting {

class Interpreter;

// Replaces the globals for its lifetime.
class LoadGlobals {
 public:
  LoadGlobals(lua_State* lua, Interpreter& interpreter);
  ~LoadGlobals();
  LoadGlobals(const LoadGlobals&) = delete;
  LoadGlobals& operator=(const LoadGlobals&) = delete;

 private:
  lua_State* const lua_;
};

}  // namespace server::scripting
