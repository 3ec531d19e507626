#include "server/scripting/variable_journal.h"

#include <bit>
#include <cassert>
#include <utility>

#include "server/scripting/lua_layout.h"
#include "server/scripting/lua_memory.h"

namespace server::scripting {

// Internal functions of ltable.c, lfunc.c, lgc.c, ldo.c and lvm.c.
const LuaValue* FindInLua(TableHead* table, const LuaValue* key) __asm__("luaH_get");
void MarkAgainInLua(lua_State* lua, TableHead* table) __asm__("luaC_barrierback");
TableHead* NewTableInLua(lua_State* lua, int elements, int nodes) __asm__("__real_luaH_new");
LuaValue* SetInLua(lua_State* lua, TableHead* table,
                   const LuaValue* key) __asm__("__real_luaH_set");
LuaValue* SetIndexInLua(lua_State* lua, TableHead* table, int key) __asm__("__real_luaH_setnum");
LuaClosure* NewClosureInLua(lua_State* lua, int upvalues,
                            TableHead* environment) __asm__("__real_luaF_newLclosure");
int PrepareCallInLua(lua_State* lua, LuaValue* function,
                     int results) __asm__("__real_luaD_precall");
void ExecuteInLua(lua_State* lua, int depth) __asm__("__real_luaV_execute");

// Lua calls these in their place.
TableHead* NewStampedTable(lua_State* lua, int elements, int nodes) __asm__("__wrap_luaH_new");
LuaValue* SaveAndSet(lua_State* lua, TableHead* table,
                     const LuaValue* key) __asm__("__wrap_luaH_set");
LuaValue* SaveAndSetIndex(lua_State* lua, TableHead* table, int key) __asm__("__wrap_luaH_setnum");
LuaClosure* NewStampedClosure(lua_State* lua, int upvalues,
                              TableHead* environment) __asm__("__wrap_luaF_newLclosure");
int PrepareCallAndSave(lua_State* lua, LuaValue* function,
                       int results) __asm__("__wrap_luaD_precall");
void SaveAndExecute(lua_State* lua, int depth) __asm__("__wrap_luaV_execute");

namespace {

// The stamps of runs lie between these two.
constexpr uint32_t kMadeOutsideRuns = 0;
constexpr uint32_t kNeverSaved = UINT32_MAX;

// Their addresses are a key and a value in the records.
char metatable_key;
char saved_nil;

LuaValue ObjectValue(void* object, int type) { return {{object}, type}; }

LuaValue NumberValue(int number) {
  LuaValue value = ObjectValue(nullptr, LUA_TNUMBER);
  value.number = number;
  return value;
}

TableHead* TableAt(lua_State* lua, int index) {
  return static_cast<TableHead*>(const_cast<void*>(lua_topointer(lua, index)));
}

void PutInRecord(lua_State* lua, TableHead* table, const LuaValue& key, const LuaValue& value) {
  *SetInLua(lua, table, &key) = value;
  if ((table->marks & kBlackMark) != 0) MarkAgainInLua(lua, table);
}

// Returns a bit for each upvalue that the function, or one that it creates, may assign. The format
// of instructions is in lopcodes.h.
uint64_t AssignedUpvalues(const PrototypeHead& function) {
  static_assert(LUAI_MAXUPVALUES <= 64);
  enum Operation { kGetUpvalue = 4, kSetUpvalue = 8, kSetList = 34, kClosure = 36 };
  const auto operation_of = [](uint32_t instruction) { return instruction & 0x3f; };
  const auto upvalue_of = [](uint32_t instruction) { return uint64_t{1} << (instruction >> 23); };
  uint64_t assigned = 0;
  for (int at = 0; at < function.code_count; ++at) {
    const uint32_t instruction = function.code[at];
    const uint32_t operation = operation_of(instruction);
    if (operation == kSetUpvalue) assigned |= upvalue_of(instruction);
    if (operation == kSetList && (instruction >> 14 & 0x1ff) == 0) ++at;  // A number follows.
    if (operation != kClosure) continue;
    // An instruction follows for each upvalue of the new closure, and names its origin.
    uint64_t nested = AssignedUpvalues(*function.nested[instruction >> 14]);
    for (; nested != 0; nested &= nested - 1) {
      const uint32_t origin = function.code[at + 1 + std::countr_zero(nested)];
      if (operation_of(origin) == kGetUpvalue) assigned |= upvalue_of(origin);
    }
  }
  return assigned;
}

// The stack of a visitor ends with these.
enum SavedSlot { kSavedObject = -4, kSavedKey = -2, kSavedValue = -1 };

// Visits the saved values while `visit` returns true. Returns false if it has not.
bool ForEachSaved(lua_State* lua, int record, bool (*visit)(lua_State*)) {
  const int top = lua_gettop(lua);
  lua_rawgeti(lua, LUA_REGISTRYINDEX, record);
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
    if (!lua_istable(lua, -1)) continue;
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_settop(lua, top + 4)) {
      if (lua_touserdata(lua, -1) == &saved_nil) {
        lua_pop(lua, 1);
        lua_pushnil(lua);
      }
      if (visit(lua)) continue;
      lua_settop(lua, top);
      return false;
    }
  }
  lua_settop(lua, top);
  return true;
}

bool IsAsSaved(lua_State* lua) {
  if (lua_isfunction(lua, kSavedObject)) {
    lua_getupvalue(lua, kSavedObject, static_cast<int>(lua_tointeger(lua, kSavedKey)));
  } else if (lua_touserdata(lua, kSavedKey) == &metatable_key) {
    if (lua_getmetatable(lua, kSavedObject) == 0) lua_pushnil(lua);
  } else {
    lua_pushvalue(lua, kSavedKey);
    lua_rawget(lua, kSavedObject - 1);
  }
  return lua_rawequal(lua, -1, -2) != 0;
}

bool PutSavedBack(lua_State* lua) {
  if (lua_isfunction(lua, kSavedObject)) {
    lua_setupvalue(lua, kSavedObject, static_cast<int>(lua_tointeger(lua, kSavedKey)));
  } else if (lua_touserdata(lua, kSavedKey) == &metatable_key) {
    lua_setmetatable(lua, kSavedObject);
  } else {
    lua_pushvalue(lua, kSavedKey);
    lua_insert(lua, -2);
    lua_rawset(lua, kSavedObject - 1);
  }
  return true;
}

uint32_t StampOfNewObjects(lua_State* lua) {
  const VariableJournal* const journal = VariableJournal::Of(lua);
  return journal != nullptr ? journal->stamp() : kMadeOutsideRuns;
}

}  // namespace

VariableJournal* VariableJournal::Of(lua_State* lua) {
  return static_cast<LuaMemory*>(GlobalStateOf(lua).allocator_data)->journal();
}

void VariableJournal::Begin(lua_State* lua) {
  if (record_ == nullptr) {
    lua_newtable(lua);
    record_ = TableAt(lua, -1);
    record_->stamp = kNeverSaved;
    reference_ = luaL_ref(lua, LUA_REGISTRYINDEX);
    TableAt(lua, LUA_REGISTRYINDEX)->stamp = kNeverSaved;
  }
  stamp_ = stamp_ % (kNeverSaved - 1) + 1;
  written_ = nullptr;
  LuaMemory::Of(lua).set_journal(this);
}

std::optional<int> VariableJournal::End(lua_State* lua) {
  LuaMemory::Of(lua).set_journal(nullptr);
  if (!std::exchange(has_saved_, false)) return std::nullopt;
  record_ = nullptr;
  if (!ForEachSaved(lua, reference_, IsAsSaved)) return reference_;
  luaL_unref(lua, LUA_REGISTRYINDEX, reference_);
  return std::nullopt;
}

void VariableJournal::Restore(lua_State* lua, int record) {
  assert(Of(lua) == nullptr);
  ForEachSaved(lua, record, PutSavedBack);
}

bool VariableJournal::IsOld(uint32_t stamp) const {
  return stamp != stamp_ && stamp != kNeverSaved;
}

// Only the first value counts, so a loop that writes one key takes no memory.
void VariableJournal::Save(lua_State* lua, const LuaValue& object, const LuaValue& key,
                           const LuaValue& value) {
  has_saved_ = true;
  LuaValue saved = *FindInLua(record_, &object);
  if (saved.type == LUA_TNIL) {
    TableHead* const added = NewTableInLua(lua, 0, 1);
    added->stamp = kNeverSaved;
    saved = ObjectValue(added, LUA_TTABLE);
    PutInRecord(lua, record_, object, saved);
  }
  auto* const values = static_cast<TableHead*>(saved.object);
  if (FindInLua(values, &key)->type != LUA_TNIL) return;
  PutInRecord(lua, values, key,
              value.type == LUA_TNIL ? ObjectValue(&saved_nil, LUA_TLIGHTUSERDATA) : value);
}

LuaValue* VariableJournal::SetInOld(lua_State* lua, TableHead& table, const LuaValue& key) {
  // A write may move all keys into new nodes. Some linkers redirect those inner writes too.
  if (&table == written_ && table.nodes != written_nodes_) return SetInLua(lua, &table, &key);
  Save(lua, ObjectValue(&table, LUA_TTABLE), key, *FindInLua(&table, &key));
  written_ = &table;
  written_nodes_ = table.nodes;
  LuaValue* const slot = SetInLua(lua, &table, &key);  // If it fails, the nodes have not changed.
  written_ = nullptr;
  return slot;
}

void VariableJournal::BeforeSetMetatable(lua_State* lua, int index) {
  if (!lua_istable(lua, index)) return;
  TableHead* const table = TableAt(lua, index);
  if (!IsOld(table->stamp)) return;
  Save(lua, ObjectValue(table, LUA_TTABLE), ObjectValue(&metatable_key, LUA_TLIGHTUSERDATA),
       ObjectValue(table->metatable, table->metatable != nullptr ? LUA_TTABLE : LUA_TNIL));
}

void VariableJournal::OnEnter(lua_State* lua) {
  auto& closure = *static_cast<LuaClosure*>(ThreadOf(lua).frame->function->object);
  if (IsOld(closure.stamp)) SaveUpvalues(lua, closure);
}

void VariableJournal::SaveUpvalues(lua_State* lua, LuaClosure& closure) {
  const uint64_t assigned = AssignedUpvalues(*closure.prototype);
  for (uint64_t left = assigned; left != 0; left &= left - 1) {
    const int index = std::countr_zero(left);
    UpvalueHead* const upvalue = closure.upvalues()[index];
    const LuaValue address = ObjectValue(upvalue, LUA_TLIGHTUSERDATA);
    if (FindInLua(record_, &address)->type != LUA_TNIL) continue;  // Closures share upvalues.
    Save(lua, ObjectValue(&closure, LUA_TFUNCTION), NumberValue(index + 1), *upvalue->value);
    PutInRecord(lua, record_, address, address);
  }
  closure.stamp = assigned != 0 ? stamp_ : kNeverSaved;
}

TableHead* NewStampedTable(lua_State* lua, int elements, int nodes) {
  TableHead* const table = NewTableInLua(lua, elements, nodes);
  table->stamp = StampOfNewObjects(lua);
  return table;
}

LuaClosure* NewStampedClosure(lua_State* lua, int upvalues, TableHead* environment) {
  LuaClosure* const closure = NewClosureInLua(lua, upvalues, environment);
  closure->stamp = StampOfNewObjects(lua);
  return closure;
}

LuaValue* SaveAndSet(lua_State* lua, TableHead* table, const LuaValue* key) {
  VariableJournal* const journal = VariableJournal::Of(lua);
  if (journal == nullptr || !journal->IsOld(table->stamp)) return SetInLua(lua, table, key);
  return journal->SetInOld(lua, *table, *key);
}

LuaValue* SaveAndSetIndex(lua_State* lua, TableHead* table, int key) {
  VariableJournal* const journal = VariableJournal::Of(lua);
  if (journal == nullptr || !journal->IsOld(table->stamp)) return SetIndexInLua(lua, table, key);
  return journal->SetInOld(lua, *table, NumberValue(key));
}

// Lua code calls Lua code in this way.
int PrepareCallAndSave(lua_State* lua, LuaValue* function, int results) {
  constexpr int kIsLuaFunction = 0;  // PCRLUA of ldo.h
  VariableJournal* const journal = VariableJournal::Of(lua);
  if (journal == nullptr) return PrepareCallInLua(lua, function, results);
  const int outcome = PrepareCallInLua(lua, function, results);
  if (outcome == kIsLuaFunction) journal->OnEnter(lua);
  return outcome;
}

// C code, metamethods, iterations and coroutines enter Lua code in this way.
void SaveAndExecute(lua_State* lua, int depth) {
  if (VariableJournal* const journal = VariableJournal::Of(lua)) journal->OnEnter(lua);
  ExecuteInLua(lua, depth);
}

}  // namespace server::scripting
