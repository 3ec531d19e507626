#include "server/scripting/to_reply.h"

#include <algorithm>
#include <string>

#include "server/scripting/lua_api.h"
#include "server/scripting/lua_memory.h"

namespace server::scripting {
namespace {

constexpr int kReplyStackPerLevel = 4;

// Up to the first zero byte, as a C string.
std::string_view ToText(lua_State* lua, int index) { return lua_tostring(lua, index); }

std::string OneLine(std::string_view text) {
  std::string line(text);
  std::ranges::replace(line, '\r', ' ');
  std::ranges::replace(line, '\n', ' ');
  return line;
}

class ReplyWriter {
 public:
  ReplyWriter(lua_State* lua, int script_version, resp::Writer& reply)
      : lua_(lua), script_version_(script_version), reply_(reply), begin_(reply.out().size()) {}

  void TakeWhole() {
    Take();
    if (is_too_large() && !reply_.overflowed()) reply_.Refuse();  // The script is undone.
  }

 private:
  // A table may hold one value many times. The writer asks for the memory.
  bool is_too_large() const { return reply_.out().size() - begin_ >= LuaMemory::kBytesMax; }

  void Take() {
    // This limit stops the recursion on a cyclic table.
    if (lua_checkstack(lua_, kReplyStackPerLevel) == 0) {
      reply_.Error("ERR reached lua stack limit");
    } else if (!reply_.overflowed() && !is_too_large()) {
      Write();
    }
    lua_pop(lua_, 1);
  }

  void Write() {
    switch (lua_type(lua_, -1)) {
      case LUA_TSTRING:
        return reply_.Bulk(ToString(lua_, -1));
      case LUA_TNUMBER:
        return reply_.Integer(ToInteger(lua_tonumber(lua_, -1)));
      case LUA_TBOOLEAN:
        return WriteBool(lua_toboolean(lua_, -1) != 0);
      case LUA_TTABLE:
        return WriteTable();
      default:
        return reply_.Null();
    }
  }

  void WriteBool(bool value) {
    if (script_version_ != 2) return reply_.Bool(value);
    value ? reply_.Integer(1) : reply_.Null();
  }

  // Pushes the field if it is of that type.
  bool PushField(const char* name, int type) {
    lua_pushstring(lua_, name);
    lua_rawget(lua_, -2);
    if (lua_type(lua_, -1) == type) return true;
    lua_pop(lua_, 1);
    return false;
  }

  // A table with one of these fields is a reply of that type, and else an array.
  void WriteTable() {
    if (PushField("err", LUA_TSTRING)) {
      ReplyError(reply_, ToText(lua_, -1));
    } else if (PushField("ok", LUA_TSTRING)) {
      reply_.Simple(OneLine(ToText(lua_, -1)));
    } else if (PushField("double", LUA_TNUMBER)) {
      reply_.Double(lua_tonumber(lua_, -1));
    } else if (PushField("big_number", LUA_TSTRING)) {
      WriteBigNumber(OneLine(ToString(lua_, -1)));
    } else if (PushField("verbatim_string", LUA_TTABLE)) {
      if (!WriteVerbatim()) {
        lua_pop(lua_, 1);
        return WriteCollection();
      }
    } else {
      return WriteCollection();
    }
    lua_pop(lua_, 1);
  }

  void WriteCollection() {
    if (PushField("map", LUA_TTABLE)) {
      WriteMap();
    } else if (PushField("set", LUA_TTABLE)) {
      WriteSet();
    } else {
      return WriteArray();
    }
    lua_pop(lua_, 1);
  }

  void WriteBigNumber(std::string_view digits) {
    if (reply_.version() == 2) return reply_.Bulk(digits);
    reply_.Raw("(");
    reply_.Raw(digits);
    reply_.Raw("\r\n");
  }

  bool WriteVerbatim() {
    if (!PushField("format", LUA_TSTRING)) return false;
    std::string format(ToText(lua_, -1).substr(0, 3));
    format.resize(3, ' ');
    lua_pop(lua_, 1);
    if (!PushField("string", LUA_TSTRING)) return false;
    reply_.Verbatim(ToString(lua_, -1), format);
    lua_pop(lua_, 1);
    return true;
  }

  size_t CountFields() {
    size_t count = 0;
    lua_pushnil(lua_);
    for (; lua_next(lua_, -2) != 0; ++count) lua_pop(lua_, 1);
    return count;
  }

  void WriteMap() {
    reply_.Map(CountFields());
    lua_pushnil(lua_);
    while (lua_next(lua_, -2) != 0) {
      lua_pushvalue(lua_, -2);  // Stack: key, value, key. Take pops one.
      Take();
      Take();
    }
  }

  void WriteSet() {
    reply_.Set(CountFields());
    lua_pushnil(lua_);
    while (lua_next(lua_, -2) != 0) {
      lua_pop(lua_, 1);
      lua_pushvalue(lua_, -1);
      Take();
    }
  }

  // Up to the first nil.
  void WriteArray() {
    int count = 0;
    for (;; ++count) {
      lua_rawgeti(lua_, -1, count + 1);
      const bool ends = lua_isnil(lua_, -1);
      lua_pop(lua_, 1);
      if (ends) break;
    }
    reply_.Array(static_cast<size_t>(count));
    for (int i = 1; i <= count; ++i) {
      lua_rawgeti(lua_, -1, i);
      Take();
    }
  }

  lua_State* const lua_;
  const int script_version_;
  resp::Writer& reply_;
  const size_t begin_;
};

}  // namespace

void TakeAsReply(lua_State* lua, int script_version, resp::Writer& reply) {
  ReplyWriter(lua, script_version, reply).TakeWhole();
}

void ReplyError(resp::Writer& reply, std::string_view text) {
  constexpr std::string_view kBreaks = "\r\n";
  const size_t first = text.find_first_not_of(kBreaks);
  if (first == std::string_view::npos) return reply.Error("");
  reply.Error(text.substr(first, text.find_last_not_of(kBreaks) - first + 1));
}

}  // namespace server::scripting
