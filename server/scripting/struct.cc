// Redis's struct library: pack, unpack and size for the bytes of a C struct. The format letters:
//   < > little, big endian    ![n] alignment    x a zero byte    b B h H l L T signed, unsigned
//   i[n] I[n] integer of n bytes    f d float, double    s zero-terminated    spaces are skipped
//   c[n] n characters; c0 packs all, and unpacks as many as the preceding number says
#include <algorithm>
#include <bit>
#include <climits>
#include <cstdint>
#include <cstring>

#include "base/ascii.h"
#include "server/scripting/lua_api.h"
#include "server/scripting/sandbox.h"

namespace server::scripting {
namespace {

constexpr int kIntegerBytesMax = 32;

// Iterates over a format. Raises Lua errors, so it must not own memory.
class Format {
 public:
  explicit Format(lua_State* lua) : lua_(lua), at_(luaL_checkstring(lua, 1)) {}

  bool Next() {
    if (*at_ == '\0') return false;
    option_ = *at_++;
    size_ = SizeOfOption();
    return true;
  }
  char option() const { return option_; }
  size_t size() const { return size_; }  // 0: no fixed size.
  bool big_endian() const { return big_endian_; }
  bool is_integer() const { return std::strchr("bBhHlLTiI", option_) != nullptr; }

  // The padding needed before an element at offset `position`.
  size_t Padding(size_t position) const {
    if (size_ == 0 || option_ == 'c') return 0;
    const size_t size = std::min(size_, alignment_);
    return (size - (position & (size - 1))) & (size - 1);
  }

  // Handles options that are not elements: byte order, alignment and spaces.
  void Control() {
    switch (option_) {
      case ' ':
        return;
      case '>':
        big_endian_ = true;
        return;
      case '<':
        big_endian_ = false;
        return;
      case '!': {
        const int alignment = TakeNumber(alignof(double));
        if (alignment <= 0 || (alignment & (alignment - 1)) != 0) {
          luaL_error(lua_, "alignment %d is not a power of 2", alignment);
        }
        alignment_ = static_cast<size_t>(alignment);
        return;
      }
      default:
        luaL_argerror(lua_, 1, lua_pushfstring(lua_, "invalid format option '%c'", option_));
    }
  }

 private:
  size_t SizeOfOption() {
    switch (option_) {
      case 'B':
      case 'b':
      case 'x':
        return 1;
      case 'H':
      case 'h':
        return sizeof(short);
      case 'L':
      case 'l':
      case 'T':
        return sizeof(long);
      case 'f':
        return sizeof(float);
      case 'd':
        return sizeof(double);
      case 'c':
        return static_cast<size_t>(TakeNumber(1));
      case 'i':
      case 'I': {
        const int size = TakeNumber(sizeof(int));
        if (size > kIntegerBytesMax) {
          luaL_error(lua_, "integral size %d is larger than limit of %d", size, kIntegerBytesMax);
        }
        return static_cast<size_t>(size);
      }
      default:
        return 0;
    }
  }

  int TakeNumber(int otherwise) {
    if (!base::IsDigit(*at_)) return otherwise;
    int64_t number = 0;
    for (; base::IsDigit(*at_); ++at_) {
      number = number * 10 + (*at_ - '0');
      if (number > INT_MAX) luaL_error(lua_, "integral size overflow");
    }
    return static_cast<int>(number);
  }

  lua_State* const lua_;
  const char* at_;
  char option_ = '\0';
  size_t size_ = 0;
  size_t alignment_ = 1;
  bool big_endian_ = false;
};

void AddInteger(luaL_Buffer& out, uint64_t value, const Format& format) {
  char bytes[kIntegerBytesMax] = {};
  for (size_t i = 0; i < std::min(format.size(), sizeof value); ++i) {
    bytes[i] = static_cast<char>(value >> (8 * i));
  }
  if (format.big_endian()) std::reverse(bytes, bytes + format.size());
  luaL_addlstring(&out, bytes, format.size());
}

template <typename Float, typename Bits>
void AddFloat(luaL_Buffer& out, lua_Number value, const Format& format) {
  AddInteger(out, std::bit_cast<Bits>(static_cast<Float>(value)), format);
}

uint64_t ReadInteger(std::string_view bytes, bool big_endian) {
  uint64_t value = 0;
  for (size_t i = 0; i < bytes.size(); ++i) {
    const char byte = big_endian ? bytes[i] : bytes[bytes.size() - 1 - i];
    value = value << 8 | static_cast<uint8_t>(byte);
  }
  return value;
}

void PushInteger(lua_State* lua, uint64_t value, const Format& format) {
  const bool is_signed = format.option() >= 'a';
  if (!is_signed) return lua_pushnumber(lua, static_cast<lua_Number>(value));
  // Above 8 bytes, the sign bit's position wraps around like the CPU's shift count.
  const uint64_t sign = ~uint64_t{0} << ((format.size() * 8 - 1) & 63);
  if ((value & sign) != 0) value |= sign;
  lua_pushnumber(lua, static_cast<lua_Number>(static_cast<int64_t>(value)));
}

int PackStruct(lua_State* lua) {
  Format format(lua);
  int arg = 2;
  size_t position = 0;
  lua_pushnil(lua);  // Keeps arguments apart from what the buffer puts on the stack.
  luaL_Buffer out;
  luaL_buffinit(lua, &out);
  while (format.Next()) {
    size_t size = format.size();
    const size_t padding = format.Padding(position);
    for (size_t i = 0; i < padding; ++i) luaL_addchar(&out, '\0');
    if (format.is_integer()) {
      AddInteger(out, ToUnsigned(luaL_checknumber(lua, arg++)), format);
    } else if (format.option() == 'x') {
      luaL_addchar(&out, '\0');
    } else if (format.option() == 'f') {
      AddFloat<float, uint32_t>(out, luaL_checknumber(lua, arg++), format);
    } else if (format.option() == 'd') {
      AddFloat<double, uint64_t>(out, luaL_checknumber(lua, arg++), format);
    } else if (format.option() == 'c' || format.option() == 's') {
      luaL_checkstring(lua, arg);
      const std::string_view text = ToString(lua, arg++);
      if (size == 0) size = text.size();
      luaL_argcheck(lua, text.size() >= size, arg, "string too short");
      luaL_addlstring(&out, text.data(), size);
      if (format.option() == 's') {
        luaL_addchar(&out, '\0');
        ++size;
      }
    } else {
      format.Control();
    }
    position += padding + size;
  }
  luaL_pushresult(&out);
  return 1;
}

int UnpackStruct(lua_State* lua) {
  Format format(lua);
  luaL_checkstring(lua, 2);
  const std::string_view data = ToString(lua, 2);
  auto position = static_cast<size_t>(luaL_optinteger(lua, 3, 1));
  luaL_argcheck(lua, position > 0, 3, "offset must be 1 or greater");
  --position;
  int count = 0;
  const auto check_size = [&](size_t size) {
    luaL_argcheck(lua, size <= data.size() && position <= data.size() - size, 2,
                  "data string too short");
  };
  while (format.Next()) {
    size_t size = format.size();
    position += format.Padding(position);
    check_size(size);
    luaL_checkstack(lua, 2, "too many results");
    const std::string_view bytes = data.substr(position, size);
    ++count;
    if (format.is_integer()) {
      PushInteger(lua, ReadInteger(bytes, format.big_endian()), format);
    } else if (format.option() == 'f') {
      const auto bits = static_cast<uint32_t>(ReadInteger(bytes, format.big_endian()));
      lua_pushnumber(lua, std::bit_cast<float>(bits));
    } else if (format.option() == 'd') {
      lua_pushnumber(lua, std::bit_cast<double>(ReadInteger(bytes, format.big_endian())));
    } else if (format.option() == 'c') {
      if (size == 0) {
        if (count == 1 || lua_isnumber(lua, -1) == 0) {
          return luaL_error(lua, "format 'c0' needs a previous size");
        }
        size = ToUnsigned(lua_tonumber(lua, -1));
        lua_pop(lua, 1);
        --count;
        check_size(size);
      }
      PushString(lua, data.substr(position, size));
    } else if (format.option() == 's') {
      const size_t end = data.find('\0', position);
      if (end == std::string_view::npos) return luaL_error(lua, "unfinished string in data");
      PushString(lua, data.substr(position, end - position));
      size = end - position + 1;
    } else {
      --count;
      if (format.option() != 'x') format.Control();
    }
    position += size;
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(position + 1));
  return count + 1;
}

int Size(lua_State* lua) {
  Format format(lua);
  size_t position = 0;
  while (format.Next()) {
    position += format.Padding(position) + format.size();
    if (format.option() == 's') luaL_argerror(lua, 1, "option 's' has no fixed size");
    if (format.option() == 'c' && format.size() == 0) {
      luaL_argerror(lua, 1, "option 'c0' has no fixed size");
    }
    const char folded = static_cast<char>(format.option() | 0x20);
    if (!(folded >= 'a' && folded <= 'z') && !base::IsDigit(format.option())) format.Control();
  }
  lua_pushinteger(lua, static_cast<lua_Integer>(position));
  return 1;
}

}  // namespace

int OpenStruct(lua_State* lua) {
  static constexpr luaL_Reg kFunctions[] = {
      {"pack", PackStruct}, {"unpack", UnpackStruct}, {"size", Size}, {nullptr, nullptr}};
  lua_newtable(lua);
  luaL_register(lua, nullptr, kFunctions);
  return 1;
}

}  // namespace server::scripting
