// Records what a run of a function overwrites in the variables of its library, so that a discarded
// run can be taken back. Those variables are the tables and upvalues that are older than the run.
//
// The linker redirects the functions by which Lua creates tables and closures, writes to a table
// and enters a closure (tools/cmake/lua.cmake). Each table and closure is stamped with the run that
// has created it, so writing to a run's own objects costs one comparison. Lua assigns to an upvalue
// without a call. Entering an old closure therefore saves the upvalues that its code may assign.
//
// It does not cover the position of a coroutine or a gmatch iterator, nor the options of cjson.
#pragma once

#include <cstdint>
#include <optional>

struct lua_State;

namespace server::scripting {

struct LuaClosure;
struct LuaValue;
struct TableHead;

class VariableJournal {
 public:
  // They surround a run. End returns a reference in the registry to the run's record, unless the
  // variables are as they were. The caller releases it.
  void Begin(lua_State* lua);
  std::optional<int> End(lua_State* lua);
  // Puts back what the record has saved. No run may be in progress.
  static void Restore(lua_State* lua, int record);

  // The rest is for the replacements of Lua's functions. Those that save may raise a Lua error for
  // lack of memory. They neither move the stack nor collect garbage.
  static VariableJournal* Of(lua_State* lua);  // Null unless a function runs.
  uint32_t stamp() const { return stamp_; }
  bool IsOld(uint32_t stamp) const;
  LuaValue* SetInOld(lua_State* lua, TableHead& table, const LuaValue& key);  // As luaH_set.
  void BeforeSetMetatable(lua_State* lua, int index);
  void OnEnter(lua_State* lua);  // The current frame is that of a Lua function.

 private:
  void Save(lua_State* lua, const LuaValue& object, const LuaValue& key, const LuaValue& value);
  void SaveUpvalues(lua_State* lua, LuaClosure& closure);

  uint32_t stamp_ = 0;
  // A Lua table. For each changed table or entered closure, it has a table of the old values by
  // key or by the upvalue's number. The addresses of the saved upvalues are further keys.
  TableHead* record_ = nullptr;
  int reference_ = 0;  // Of record_.
  bool has_saved_ = false;
  // The old table that is being written, and its nodes before that.
  const TableHead* written_ = nullptr;
  const void* written_nodes_ = nullptr;
};

}  // namespace server::scripting
