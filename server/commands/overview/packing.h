// Encodes the values that nodes exchange for OVERVIEW.
//
// A struct lists its members in `Members`. A number is a LEB128 varint, and a string or vector is
// its size and then its contents. A later version may append members to the outermost struct,
// and asks `has_more` before it reads them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "base/little_endian.h"

namespace server::overview {

class Packer {
 public:
  void operator()(auto&... members) { (Put(members), ...); }
  static bool has_more() { return true; }
  const std::string& bytes() const { return bytes_; }

 private:
  void Put(uint64_t number) {
    for (; number >= 0x80; number >>= 7) bytes_ += static_cast<char>(number | 0x80);
    bytes_ += static_cast<char>(number);
  }
  void Put(std::string& text) {
    Put(text.size());
    bytes_ += text;
  }
  template <typename Item>
  void Put(std::vector<Item>& items) {
    Put(items.size());
    for (Item& item : items) Put(item);
  }
  template <typename Struct>
  requires std::is_class_v<Struct>
  void Put(Struct& value) { value.Members(*this); }

  std::string bytes_;
};

class Unpacker {
 public:
  explicit Unpacker(std::string_view bytes) : in_(bytes) {}

  void operator()(auto&... members) { (Take(members), ...); }
  bool has_more() const { return !in_.AtEnd(); }
  bool ok() const { return in_.ok(); }

 private:
  uint64_t TakeNumber() {
    uint64_t number = 0;
    for (int shift = 0; shift < 64; shift += 7) {
      const uint64_t byte = in_.Take<uint8_t>();
      number |= (byte & 0x7f) << shift;
      if (byte < 0x80) return number;
    }
    in_.Fail();
    return 0;
  }
  void Take(uint64_t& number) { number = TakeNumber(); }
  void Take(bool& flag) { flag = TakeNumber() != 0; }
  void Take(std::string& text) { text = in_.TakeBytes(TakeNumber()); }
  template <typename Item>
  void Take(std::vector<Item>& items) {
    for (uint64_t left = TakeNumber(); left > 0 && in_.ok(); --left) Take(items.emplace_back());
  }
  template <typename Struct>
  void Take(Struct& value) {
    value.Members(*this);
  }

  base::Reader in_;
};

template <typename Value>
std::string Pack(Value value) {
  Packer packer;
  packer(value);
  return packer.bytes();
}

// Returns nullopt for malformed bytes.
template <typename Value>
std::optional<Value> Unpack(std::string_view bytes) {
  Value value;
  Unpacker unpacker(bytes);
  unpacker(value);
  if (!unpacker.ok()) return std::nullopt;
  return value;
}

}  // namespace server::overview
