// The first members of Lua's internal structures, for the functions that the linker puts in place
// of Lua's own (tools/cmake/lua.cmake).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "server/scripting/lua_api.h"

namespace server::scripting {

static_assert(std::string_view(LUA_RELEASE) == "Lua 5.1.5",
              "the layouts below are of this release");

// The marks of the garbage collector in lgc.h.
inline constexpr uint8_t kWhiteMarks = 3;
inline constexpr uint8_t kBlackMark = 4;

// TValue of lobject.h.
struct LuaValue {
  union {
    void* object;
    lua_Number number;
  };
  int type;
};

// TString of lobject.h. The string's bytes and a zero follow it.
struct InternedString {
  InternedString* next;
  uint8_t type;
  uint8_t marks;
  uint8_t reserved_word;
  uint32_t hash;
  size_t size;

  char* bytes() { return reinterpret_cast<char*>(this + 1); }
};

// Table of lobject.h.
struct TableHead {
  void* next;
  uint8_t type;
  uint8_t marks;
  uint8_t absent_metamethods;
  uint8_t log_of_node_count;
  uint32_t stamp;  // Padding to Lua. See VariableJournal.
  TableHead* metatable;
  LuaValue* array;
  void* nodes;
};
static_assert(offsetof(TableHead, metatable) == 16);

// UpVal of lobject.h.
struct UpvalueHead {
  void* next;
  uint8_t type;
  uint8_t marks;
  LuaValue* value;
};

// Proto of lobject.h.
struct PrototypeHead {
  void* next;
  uint8_t type;
  uint8_t marks;
  LuaValue* constants;
  const uint32_t* code;
  const PrototypeHead* const* nested;
  const void* debug_information[4];
  int upvalue_name_count;
  int constant_count;
  int code_count;
};

// LClosure of lobject.h. Its upvalues follow it.
struct LuaClosure {
  void* next;
  uint8_t type;
  uint8_t marks;
  uint8_t is_c;
  uint8_t upvalue_count;
  uint32_t stamp;  // Padding to Lua. See VariableJournal.
  void* gray_list;
  TableHead* environment;
  const PrototypeHead* prototype;

  UpvalueHead** upvalues() { return reinterpret_cast<UpvalueHead**>(this + 1); }
};
static_assert(offsetof(LuaClosure, gray_list) == 16);

// CallInfo of lstate.h.
struct FrameHead {
  LuaValue* base;
  LuaValue* function;
};

// global_State of lstate.h.
struct GlobalStateHead {
  InternedString** buckets;
  uint32_t string_count;
  int bucket_count;  // A power of two.
  lua_Alloc allocate;
  void* allocator_data;
  uint8_t current_white;
};

// lua_State of lstate.h.
struct ThreadHead {
  void* next;
  uint8_t type;
  uint8_t marks;
  uint8_t status;
  LuaValue* top;
  LuaValue* base;
  GlobalStateHead* global;
  FrameHead* frame;
};

inline ThreadHead& ThreadOf(lua_State* lua) { return *reinterpret_cast<ThreadHead*>(lua); }
inline GlobalStateHead& GlobalStateOf(lua_State* lua) { return *ThreadOf(lua).global; }

}  // namespace server::scripting
