// cmsgpack, as Redis's version of it (0.4.0) packs and unpacks.
// Format: https://github.com/msgpack/msgpack/blob/master/spec.md
#include <bit>
#include <cmath>
#include <cstdint>
#include <string>

#include "server/scripting/lua_api.h"
#include "server/scripting/lua_memory.h"
#include "server/scripting/sandbox.h"

namespace server::scripting {
namespace {

// Deeper tables become nil, because tables may be cyclic.
constexpr int kTablesDeepMax = 16;

// Serialises values from the stack. It owns memory, so it runs in a protected call.
class Packer {
 public:
  explicit Packer(lua_State* lua) : lua_(lua) {}

  // A lua_CFunction that gets the values and then the Packer. Returns the bytes.
  static int PackAll(lua_State* lua) {
    auto& self = *static_cast<Packer*>(lua_touserdata(lua, -1));
    for (int i = 1; i < lua_gettop(lua); ++i) {
      lua_pushvalue(lua, i);
      self.Take();
    }
    if (self.limit_.exceeded()) return luaL_error(lua, "not enough memory");
    PushString(lua, self.bytes_);
    return 1;
  }

 private:
  // Pops and packs the value on top of the stack.
  void Take(int tables_deep = 0) {
    if (!limit_.AllowsValue(bytes_.size(), -1)) return lua_pop(lua_, 1);
    switch (lua_type(lua_, -1)) {
      case LUA_TSTRING:
        PackString(ToString(lua_, -1));
        break;
      case LUA_TBOOLEAN:
        Put(lua_toboolean(lua_, -1) != 0 ? 0xc3 : 0xc2, 0, 0);
        break;
      case LUA_TNUMBER:
        PackNumber(lua_tonumber(lua_, -1));
        break;
      case LUA_TTABLE:
        if (tables_deep < kTablesDeepMax && lua_checkstack(lua_, 4) != 0) {
          PackTable(tables_deep);
          break;
        }
        [[fallthrough]];
      default:
        Put(0xc0, 0, 0);
    }
    lua_pop(lua_, 1);
  }

  // Appends the type byte, then the low `size` bytes of `number`, big-endian.
  void Put(int type, uint64_t number, int size) {
    bytes_.push_back(static_cast<char>(type));
    for (int i = size - 1; i >= 0; --i) bytes_.push_back(static_cast<char>(number >> (8 * i)));
  }

  void PackString(std::string_view text) {
    const size_t size = text.size();
    if (size < 32) {
      Put(static_cast<int>(0xa0 | size), 0, 0);
    } else if (size <= 0xff) {
      Put(0xd9, size, 1);
    } else {
      size <= 0xffff ? Put(0xda, size, 2) : Put(0xdb, size, 4);
    }
    bytes_.append(text);
  }

  void PackNumber(double number) {
    const int64_t integer = ToInteger(number);
    if (static_cast<double>(integer) == number) return PackInteger(integer);
    const auto narrow = static_cast<float>(number);
    if (static_cast<double>(narrow) == number) {
      Put(0xca, std::bit_cast<uint32_t>(narrow), 4);
    } else {
      Put(0xcb, std::bit_cast<uint64_t>(number), 8);
    }
  }

  void PackInteger(int64_t number) {
    const auto bits = static_cast<uint64_t>(number);
    if (number >= 0) {
      if (number <= 0x7f) return Put(static_cast<int>(number), 0, 0);
      if (number <= 0xff) return Put(0xcc, bits, 1);
      if (number <= 0xffff) return Put(0xcd, bits, 2);
      return number <= 0xffffffff ? Put(0xce, bits, 4) : Put(0xcf, bits, 8);
    }
    if (number >= -32) return Put(static_cast<int>(number), 0, 0);
    if (number >= INT8_MIN) return Put(0xd0, bits, 1);
    if (number >= INT16_MIN) return Put(0xd1, bits, 2);
    return number >= INT32_MIN ? Put(0xd2, bits, 4) : Put(0xd3, bits, 8);
  }

  void PackTable(int tables_deep) {
    size_t count = 0;
    const bool is_array = CountFields(count);
    if (count <= 15) {
      Put(static_cast<int>((is_array ? 0x90 : 0x80) | count), 0, 0);
    } else if (count <= 0xffff) {
      Put(is_array ? 0xdc : 0xde, count, 2);
    } else {
      Put(is_array ? 0xdd : 0xdf, count, 4);
    }
    if (is_array) {
      for (size_t i = 1; i <= count; ++i) {
        lua_rawgeti(lua_, -1, static_cast<int>(i));
        Take(tables_deep + 1);
      }
      return;
    }
    lua_pushnil(lua_);
    while (lua_next(lua_, -2) != 0) {
      lua_pushvalue(lua_, -2);  // Key, value, key: the key stays for the next step.
      Take(tables_deep + 1);
      Take(tables_deep + 1);
    }
  }

  // Whether the keys are 1 to `count`, without a hole.
  bool CountFields(size_t& count) {
    bool numbered = true;
    double highest = 0;
    lua_pushnil(lua_);
    for (; lua_next(lua_, -2) != 0; ++count) {
      lua_pop(lua_, 1);
      if (!numbered) continue;
      const double key = lua_type(lua_, -1) == LUA_TNUMBER ? lua_tonumber(lua_, -1) : 0;
      numbered = key > 0 && key <= INT32_MAX && key == std::floor(key);
      highest = std::max(highest, key);
    }
    return numbered && highest == static_cast<double>(count);
  }

  lua_State* const lua_;
  std::string bytes_;
  BufferLimit limit_{lua_};
};

int Pack(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count == 0) return luaL_argerror(lua, 0, "MessagePack pack needs input.");
  if (lua_checkstack(lua, count) == 0) {
    return luaL_argerror(lua, 0, "Too many arguments for MessagePack pack.");
  }
  lua_pushcfunction(lua, Packer::PackAll);
  lua_insert(lua, 1);
  {
    Packer packer(lua);
    lua_pushlightuserdata(lua, &packer);
    if (lua_pcall(lua, count + 1, 1, 0) == 0) return 1;
  }
  return lua_error(lua);
}

// Raises Lua errors, so it must not own memory.
class Unpacker {
 public:
  Unpacker(lua_State* lua, std::string_view bytes) : lua_(lua), rest_(bytes) {}
  size_t rest() const { return rest_.size(); }

  void PushNext() {
    luaL_checkstack(lua_, 1,
                    "too many return values at once; use unpack_one or unpack_limit instead.");
    const auto type = static_cast<uint8_t>(Take(1)[0]);
    if (type <= 0x7f || type >= 0xe0) return lua_pushinteger(lua_, static_cast<int8_t>(type));
    if (type <= 0x8f) return PushMap(type & 0xfu);
    if (type <= 0x9f) return PushArray(type & 0xfu);
    if (type <= 0xbf) return PushString(lua_, Take(type & 0x1fu));
    switch (type) {
      case 0xc0:
        return lua_pushnil(lua_);
      case 0xc2:
      case 0xc3:
        return lua_pushboolean(lua_, type & 1);
      case 0xca:
        return lua_pushnumber(lua_, std::bit_cast<float>(static_cast<uint32_t>(TakeNumber(4))));
      case 0xcb:
        return lua_pushnumber(lua_, std::bit_cast<double>(TakeNumber(8)));
      case 0xcc:
      case 0xcd:
      case 0xce:
      case 0xcf:
        return PushSigned(TakeNumber(1u << (type - 0xccu)));
      case 0xd0:
        return lua_pushinteger(lua_, static_cast<int8_t>(TakeNumber(1)));
      case 0xd1:
        return lua_pushinteger(lua_, static_cast<int16_t>(TakeNumber(2)));
      case 0xd2:
        return lua_pushinteger(lua_, static_cast<int32_t>(TakeNumber(4)));
      case 0xd3:
        return PushSigned(TakeNumber(8));
      case 0xd9:
      case 0xda:
      case 0xdb:
        return PushString(lua_, Take(TakeNumber(1u << (type - 0xd9u))));
      case 0xdc:
      case 0xdd:
        return PushArray(TakeNumber(2u << (type - 0xdcu)));
      case 0xde:
      case 0xdf:
        return PushMap(TakeNumber(2u << (type - 0xdeu)));
      default:
        luaL_error(lua_, "Bad data format in input.");
    }
  }

 private:
  std::string_view Take(size_t size) {
    if (size > rest_.size()) luaL_error(lua_, "Missing bytes in input.");
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return taken;
  }
  uint64_t TakeNumber(size_t size) {
    uint64_t number = 0;
    for (const char byte : Take(size)) number = number << 8 | static_cast<uint8_t>(byte);
    return number;
  }
  // All 64-bit integers are treated as signed.
  void PushSigned(uint64_t number) {
    lua_pushnumber(lua_, static_cast<lua_Number>(static_cast<int64_t>(number)));
  }
  void PushArray(uint64_t count) {
    lua_newtable(lua_);
    luaL_checkstack(lua_, 1, "in function mp_decode_to_lua_array");
    for (uint64_t i = 1; i <= count; ++i) {
      lua_pushnumber(lua_, static_cast<lua_Number>(i));
      PushNext();
      lua_settable(lua_, -3);
    }
  }
  void PushMap(uint64_t count) {
    lua_newtable(lua_);
    for (uint64_t i = 0; i < count; ++i) {
      PushNext();
      PushNext();
      lua_settable(lua_, -3);
    }
  }

  lua_State* const lua_;
  std::string_view rest_;
};

// Unpacks the string at index 1, starting at `offset`, and pushes the values.
int UnpackSome(lua_State* lua, lua_Integer limit, lua_Integer offset) {
  luaL_checkstring(lua, 1);
  const std::string_view bytes = ToString(lua, 1);
  const auto size = static_cast<lua_Integer>(bytes.size());
  if (offset < 0 || limit < 0) {
    return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.",
                      static_cast<int>(offset), static_cast<int>(size));
  }
  if (offset > size) {
    return luaL_error(lua, "Start offset %d greater than input length %d.",
                      static_cast<int>(offset), static_cast<int>(size));
  }
  const bool all = limit == 0 && offset == 0;
  Unpacker unpacker(lua, bytes.substr(static_cast<size_t>(offset)));
  int count = 0;
  for (; unpacker.rest() > 0 && (all || count < limit); ++count) unpacker.PushNext();
  if (all) return count;
  // The first result is the next offset, or -1 at the end.
  luaL_checkstack(lua, 1, "in function mp_unpack_full");
  lua_pushinteger(lua,
                  unpacker.rest() == 0 ? -1 : size - static_cast<lua_Integer>(unpacker.rest()));
  lua_insert(lua, 2);
  return count + 1;
}

int Unpack(lua_State* lua) { return UnpackSome(lua, 0, 0); }

int UnpackOne(lua_State* lua) {
  const lua_Integer offset = luaL_optinteger(lua, 2, 0);
  lua_settop(lua, 1);
  return UnpackSome(lua, 1, offset);
}

int UnpackLimit(lua_State* lua) {
  const lua_Integer limit = luaL_checkinteger(lua, 2);
  const lua_Integer offset = luaL_optinteger(lua, 3, 0);
  lua_settop(lua, 1);
  return UnpackSome(lua, limit, offset);
}

}  // namespace

int OpenMsgPack(lua_State* lua) {
  static constexpr luaL_Reg kFunctions[] = {{"pack", Pack},
                                            {"unpack", Unpack},
                                            {"unpack_one", UnpackOne},
                                            {"unpack_limit", UnpackLimit},
                                            {nullptr, nullptr}};
  static constexpr const char* kTexts[][2] = {
      {"_NAME", "cmsgpack"},
      {"_VERSION", "lua-cmsgpack 0.4.0"},
      {"_COPYRIGHT", "Copyright (C) 2012, Salvatore Sanfilippo"},
      {"_DESCRIPTION", "MessagePack C implementation for Lua"},
  };
  lua_newtable(lua);
  luaL_register(lua, nullptr, kFunctions);
  for (const auto& [name, text] : kTexts) {
    lua_pushstring(lua, text);
    lua_setfield(lua, -2, name);
  }
  return 1;
}

}  // namespace server::scripting
