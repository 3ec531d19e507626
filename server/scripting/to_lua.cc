#include "server/scripting/to_lua.h"

#include <cassert>
#include <charconv>
#include <cstdint>

#include "server/scripting/lua_errors.h"

namespace server::scripting {
namespace {

constexpr int kStackPerLevel = 6;

class ReplyReader {
 public:
  ReplyReader(lua_State* lua, std::string_view reply) : lua_(lua), rest_(reply) {}

  void PushNext() {
    const bool fits = lua_checkstack(lua_, kStackPerLevel) != 0;
    assert(fits && "no reply of ours is so deep");
    (void)fits;
    const std::string_view line = TakeLine();
    const std::string_view text = line.substr(1);
    switch (line[0]) {
      case '+':
        return PushField("ok", text);
      case '-':
        return PushErrorReply(text);
      case ':':
        return lua_pushnumber(lua_, static_cast<lua_Number>(Number(text)));
      case '$':
        return text[0] == '-' ? lua_pushboolean(lua_, 0) : PushString(lua_, TakeBytes(text));
      case '*':
        return text[0] == '-' ? lua_pushboolean(lua_, 0) : PushArray(Number(text));
      case '%':
        return PushMap(Number(text));
      case '~':
        return PushSet(Number(text));
      case '_':
        return lua_pushnil(lua_);
      case '#':
        return lua_pushboolean(lua_, text == "t");
      case ',':
        return PushDouble(text);
      case '(':
        return PushField("big_number", text);
      case '=':
        return PushVerbatim(TakeBytes(text));
      default:
        assert(false && "a reply that nobody here writes");
        lua_pushnil(lua_);
    }
  }

 private:
  std::string_view TakeLine() {
    const size_t end = rest_.find("\r\n");
    assert(end != std::string_view::npos && end > 0);
    const std::string_view line = rest_.substr(0, end);
    rest_.remove_prefix(end + 2);
    return line;
  }
  std::string_view TakeBytes(std::string_view size) {
    const std::string_view bytes = rest_.substr(0, static_cast<size_t>(Number(size)));
    rest_.remove_prefix(bytes.size() + 2);
    return bytes;
  }
  static int64_t Number(std::string_view digits) {
    int64_t number = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), number);
    return number;
  }

  void PushField(const char* name, std::string_view value) {
    lua_createtable(lua_, 0, 1);
    PushString(lua_, value);
    lua_setfield(lua_, -2, name);
  }
  void PushErrorReply(std::string_view text) {
    PushCommandError(lua_, text);
    if (HasErrorCode(text)) return;
    lua_pushliteral(lua_, "ERR ");
    PushString(lua_, text);
    lua_concat(lua_, 2);
    lua_setfield(lua_, -2, "err");
  }
  void PushArray(int64_t count) {
    lua_createtable(lua_, static_cast<int>(count), 0);
    for (int i = 1; i <= count; ++i) {
      PushNext();
      lua_rawseti(lua_, -2, i);
    }
  }
  // {map = {field = value, ...}}
  void PushMap(int64_t pairs) {
    lua_createtable(lua_, 0, 1);
    lua_createtable(lua_, 0, static_cast<int>(pairs));
    for (int64_t i = 0; i < pairs; ++i) {
      PushNext();
      PushNext();
      lua_rawset(lua_, -3);
    }
    lua_setfield(lua_, -2, "map");
  }
  // {set = {member = true, ...}}
  void PushSet(int64_t count) {
    lua_createtable(lua_, 0, 1);
    lua_createtable(lua_, 0, static_cast<int>(count));
    for (int64_t i = 0; i < count; ++i) {
      PushNext();
      lua_pushboolean(lua_, 1);
      lua_rawset(lua_, -3);
    }
    lua_setfield(lua_, -2, "set");
  }
  void PushDouble(std::string_view text) {
    double value = 0;
    std::from_chars(text.data(), text.data() + text.size(), value);
    lua_createtable(lua_, 0, 1);
    lua_pushnumber(lua_, value);
    lua_setfield(lua_, -2, "double");
  }
  // The text follows a prefix such as "txt:".
  void PushVerbatim(std::string_view bytes) {
    lua_createtable(lua_, 0, 1);
    lua_createtable(lua_, 0, 2);
    PushString(lua_, bytes.substr(4));
    lua_setfield(lua_, -2, "string");
    PushString(lua_, bytes.substr(0, 3));
    lua_setfield(lua_, -2, "format");
    lua_setfield(lua_, -2, "verbatim_string");
  }

  lua_State* const lua_;
  std::string_view rest_;
};

}  // namespace

void PushReply(lua_State* lua, std::string_view reply) { ReplyReader(lua, reply).PushNext(); }

}  // namespace server::scripting
