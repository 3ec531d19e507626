#include "server/scripting/json.h"

#include <cstdint>
#include <string_view>

#include "server/scripting/lua_memory.h"
#include "server/scripting/read_only.h"

extern "C" {
#include <lua-cjson.h>
}

namespace server::scripting {
namespace {

// The upvalues of our functions. The first holds cjson's settings, as in its own functions. These
// can therefore run in our stack frame, and their errors name the script's line.
constexpr int kOriginal = lua_upvalueindex(2);
constexpr int kMarksArrays = lua_upvalueindex(3);  // Points to the instance's option.

constexpr int kKeepBuffer = lua_upvalueindex(4);  // cjson.encode_keep_buffer

constexpr int kDepthMax = 1000;  // cjson refuses deeper nesting.
constexpr const char* kArrayMark = "__is_cjson_array";

char array_metatable;  // Key in the registry.

int RunOriginal(lua_State* lua) { return lua_tocfunction(lua, kOriginal)(lua); }

bool& MarksArrays(lua_State* lua) { return *static_cast<bool*>(lua_touserdata(lua, kMarksArrays)); }

void PushArrayMetatable(lua_State* lua) {
  lua_pushlightuserdata(lua, &array_metatable);
  lua_rawget(lua, LUA_REGISTRYINDEX);
}

// Whether the table on top of the stack has the mark. Runs no metamethod.
bool IsMarked(lua_State* lua) {
  if (lua_getmetatable(lua, -1) == 0) return false;
  PushArrayMetatable(lua);
  lua_pushstring(lua, kArrayMark);
  lua_rawget(lua, -3);
  const bool marked = lua_toboolean(lua, -1) != 0 || lua_rawequal(lua, -2, -3) != 0;
  lua_pop(lua, 3);
  return marked;
}

struct JsonSurvey {
  int64_t bytes_left;
  bool has_marks = false;
};

// Whether the value on top of the stack fits in the bytes that are left. Subtracts its size.
bool FitsJson(lua_State* lua, JsonSurvey& survey, int depth) {
  constexpr int64_t kNumberMax = 32;
  const auto length = [lua] { return static_cast<int64_t>(lua_objlen(lua, -1)); };
  survey.bytes_left -= kNumberMax;
  if (lua_type(lua, -1) == LUA_TSTRING) survey.bytes_left -= length() * 6;
  if (survey.bytes_left < 0) return false;
  if (!lua_istable(lua, -1) || depth == kDepthMax || lua_checkstack(lua, 4) == 0) return true;
  if (IsMarked(lua)) {
    survey.has_marks = true;
    survey.bytes_left -= length() * 5;  // Holes become "null,".
  }
  lua_pushnil(lua);
  while (lua_next(lua, -2) != 0) {
    if (!FitsJson(lua, survey, depth + 1)) return false;
    lua_pop(lua, 1);
    if (lua_type(lua, -1) == LUA_TSTRING) survey.bytes_left -= length() * 6;
  }
  return survey.bytes_left >= 0;
}

// The stack of EncodeMarked.
enum EncodeSlot {
  kHolder = 1,   // A table whose only element is the value.
  kPlaceholder,  // A string that stands for an empty array.
  kSubstitutes,  // For each marked table: its parent, its key, itself and its substitute.
};

// Pushes a value that cjson encodes as the elements of the table on top of the stack.
void PushSubstitute(lua_State* lua) {
  const auto size = static_cast<int>(lua_objlen(lua, -1));
  if (size == 0) return lua_pushvalue(lua, kPlaceholder);
  lua_createtable(lua, size, 0);
  for (int i = 1; i <= size; ++i) {
    lua_rawgeti(lua, -2, i);
    if (lua_isnil(lua, -1)) {
      lua_pop(lua, 1);
      lua_pushlightuserdata(lua, nullptr);  // cjson.null
    }
    lua_rawseti(lua, -2, i);
  }
}

// Lists the marked tables below the table on top of the stack, in `count` elements of kSubstitutes.
void ListSubstitutes(lua_State* lua, int& count, int depth) {
  if (!lua_istable(lua, -1) || depth > kDepthMax || lua_checkstack(lua, 8) == 0) return;
  const int parent = lua_gettop(lua);
  lua_pushnil(lua);
  while (lua_next(lua, parent) != 0) {
    if (lua_istable(lua, -1) && IsMarked(lua)) {
      PushSubstitute(lua);
      for (int index = parent; index < parent + 4; ++index) {
        lua_pushvalue(lua, index);
        lua_rawseti(lua, kSubstitutes, ++count);
      }
    }
    ListSubstitutes(lua, count, depth + 1);
    lua_settop(lua, parent + 1);
  }
}

// Puts the substitutes into their parents, or the marked tables back. Only the first write to
// a key of a library's table allocates, in the VariableJournal, and may raise an error.
void Exchange(lua_State* lua, int count, bool substitutes) {
  for (int at = 1; at <= count; at += 4) {
    for (const int offset : {0, 1, substitutes ? 3 : 2})
      lua_rawgeti(lua, kSubstitutes, at + offset);
    lua_rawset(lua, -3);
    lua_pop(lua, 1);
  }
}

// Changes the value in place while cjson reads it, because a copy would reorder the keys of
// objects.
int EncodeMarked(lua_State* lua) {
  lua_createtable(lua, 1, 0);
  lua_insert(lua, kHolder);
  lua_rawseti(lua, kHolder, 1);
  const char* placeholder = lua_pushfstring(lua, "empty array %p", lua_topointer(lua, kHolder));
  lua_newtable(lua);
  int count = 0;
  lua_pushvalue(lua, kHolder);
  ListSubstitutes(lua, count, 0);

  Exchange(lua, count, /*substitutes=*/false);  // It changes nothing, so it may fail halfway.
  Exchange(lua, count, /*substitutes=*/true);
  lua_pushvalue(lua, kOriginal);
  lua_rawgeti(lua, kHolder, 1);
  const bool failed = lua_pcall(lua, 1, 1, 0) != 0;
  Exchange(lua, count, /*substitutes=*/false);
  const char* text = lua_tostring(lua, -1);
  if (failed) return luaL_error(lua, "%s", text);
  luaL_gsub(lua, text, lua_pushfstring(lua, "\"%s\"", placeholder), "[]");
  return 1;
}

// cjson keeps its largest buffer, unless its option is turned off.
void FreeJsonBuffer(lua_State* lua) {
  lua_pushvalue(lua, kKeepBuffer);
  lua_pushvalue(lua, kKeepBuffer);
  lua_call(lua, 0, 1);  // The present value, which the last call restores.
  lua_pushvalue(lua, kKeepBuffer);
  lua_pushboolean(lua, 0);
  lua_call(lua, 1, 0);
  lua_call(lua, 1, 0);
}

// cjson counts its output bytes in an int without an overflow check (CVE-2022-24834).
int Encode(lua_State* lua) {
  constexpr int64_t kJsonBytesMax = 1 << 30;
  JsonSurvey survey{.bytes_left = kJsonBytesMax};
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  if (!FitsJson(lua, survey, 0)) return luaL_error(lua, "Cannot serialise, too large");
  // cjson ends the process if its buffer cannot grow.
  if (!BufferLimit(lua).Allows(static_cast<size_t>(kJsonBytesMax - survey.bytes_left)))
    return luaL_error(lua, "not enough memory");
  const int results = survey.has_marks ? EncodeMarked(lua) : RunOriginal(lua);
  if (lua_objlen(lua, -1) > base::kUnreservedBytes) FreeJsonBuffer(lua);
  return results;
}

// Pushes the JSON text with one more element in each array, so that no array is empty.
void PushPadded(lua_State* lua, std::string_view text) {
  luaL_Buffer padded;
  luaL_buffinit(lua, &padded);
  bool in_string = false;
  bool escaped = false;
  char previous = 0;  // Other than white space.
  for (const char c : text) {
    if (!in_string && c == ']') luaL_addstring(&padded, previous == '[' ? "0" : ",0");
    luaL_addchar(&padded, c);
    if (c == '"' && !escaped) in_string = !in_string;
    escaped = c == '\\' && !escaped;
    if (static_cast<unsigned char>(c) > ' ') previous = c;
  }
  luaL_pushresult(&padded);
}

// Removes the padding from the arrays in the value on top of the stack, and marks them. The keys of
// an object are strings, so its length is 0.
void MarkPadded(lua_State* lua) {
  if (!lua_istable(lua, -1)) return;
  luaL_checkstack(lua, 3, "too many nested data structures");
  if (const auto size = static_cast<int>(lua_objlen(lua, -1)); size > 0) {
    lua_pushnil(lua);
    lua_rawseti(lua, -2, size);
    PushArrayMetatable(lua);
    lua_setmetatable(lua, -2);
  }
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) MarkPadded(lua);
}

int Decode(lua_State* lua) {
  if (!BufferLimit(lua).AllowsValue(0, 1)) return luaL_error(lua, "not enough memory");
  if (!MarksArrays(lua) || lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
    return RunOriginal(lua);
  }
  lua_pushvalue(lua, kOriginal);
  PushPadded(lua, ToString(lua, 1));
  const int status = lua_pcall(lua, 1, 1, 0);
  if (status == LUA_ERRMEM) return lua_error(lua);
  if (status != 0) {
    lua_settop(lua, 1);
    return RunOriginal(lua);  // Fails too, and names the position in the script's own text.
  }
  MarkPadded(lua);
  return 1;
}

// Like cjson's other options, it takes a boolean, "on" or "off", and returns the value in effect.
int SetMarksArrays(lua_State* lua) {
  static constexpr const char* kWords[] = {"off", "on", nullptr};
  luaL_argcheck(lua, lua_gettop(lua) <= 1, 2, "found too many arguments");
  if (lua_isboolean(lua, 1)) {
    MarksArrays(lua) = lua_toboolean(lua, 1) != 0;
  } else if (!lua_isnoneornil(lua, 1)) {
    MarksArrays(lua) = luaL_checkoption(lua, 1, nullptr, kWords) == 1;
  }
  lua_pushboolean(lua, MarksArrays(lua) ? 1 : 0);
  return 1;
}

void CreateArrayMetatable(lua_State* lua) {
  PushArrayMetatable(lua);
  const bool exists = !lua_isnil(lua, -1);
  lua_pop(lua, 1);
  if (exists) return;
  lua_pushlightuserdata(lua, &array_metatable);
  lua_createtable(lua, 0, 1);
  lua_pushboolean(lua, 1);
  lua_setfield(lua, -2, kArrayMark);
  MakeReadOnly(lua);
  lua_rawset(lua, LUA_REGISTRYINDEX);
}

}  // namespace

int OpenJson(lua_State* lua) {
  static constexpr luaL_Reg kFunctions[] = {
      {"encode", Encode}, {"decode", Decode}, {"decode_array_with_array_mt", SetMarksArrays}};
  enum OpenSlot { kInstance = 1, kEncode, kSettings, kOption };
  lua_settop(lua, 0);
  CreateArrayMetatable(lua);
  lua_pushcfunction(lua, luaopen_cjson);
  lua_call(lua, 0, 1);
  lua_getfield(lua, kInstance, "encode");
  lua_getupvalue(lua, kEncode, 1);
  *static_cast<bool*>(lua_newuserdata(lua, sizeof(bool))) = false;
  for (const luaL_Reg& function : kFunctions) {
    lua_pushvalue(lua, kSettings);
    lua_getfield(lua, kInstance, function.name);
    lua_pushvalue(lua, kOption);
    lua_getfield(lua, kInstance, "encode_keep_buffer");
    lua_pushcclosure(lua, function.func, 4);
    lua_setfield(lua, kInstance, function.name);
  }
  lua_pushcfunction(lua, OpenJson);
  lua_setfield(lua, kInstance, "new");
  lua_settop(lua, kInstance);
  return 1;
}

}  // namespace server::scripting
