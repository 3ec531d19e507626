// Encodes a struct whose static function `Fields` ties its members.
//
// Members of structs, tuples and arrays follow each other without padding. A string or vector
// begins with its size, and an optional with a bool. Decoding treats the bytes as untrusted. A
// decoded string_view points into them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>

#include "base/little_endian.h"

namespace base {

// In `Fields`, it precedes the members that a release has appended. They keep their defaults if the
// bytes end here. Only a struct at the end of the bytes can gain members.
struct MayEnd {};
inline constexpr MayEnd kMayEnd;

// The two forms of numbers: little-endian in the width of their type, and LEB128.
struct FixedWidth {
  using Size = uint32_t;
  static void Put(auto number, std::string& out) {
    if constexpr (sizeof number == 1) return out.push_back(static_cast<char>(number));  // Faster.
    PutInteger(number, out);
  }
  template <typename Number>
  static void Take(Reader& in, Number& number) {
    number = in.Take<Number>();
  }
};

struct Varints {
  using Size = uint64_t;
  static void Put(uint64_t number, std::string& out) {
    for (; number >= 0x80; number >>= 7) out += static_cast<char>(number | 0x80);
    out += static_cast<char>(number);
  }
  static void Take(Reader& in, uint64_t& number) {
    number = 0;
    for (int shift = 0; shift < 64; shift += 7) {
      const uint64_t byte = in.Take<uint8_t>();
      number |= (byte & 0x7f) << shift;
      if (byte < 0x80) return;
    }
    in.Fail();
  }
};

template <typename Numbers = FixedWidth, typename T>
void PutFields(const T& value, std::string& out) {
  if constexpr (std::is_scalar_v<T>) {
    Numbers::Put(value, out);
  } else if constexpr (requires { T::Fields(value); }) {
    PutFields<Numbers>(T::Fields(value), out);
  } else if constexpr (requires { std::tuple_size<T>::value; }) {
    std::apply([&out](const auto&... each) { (PutFields<Numbers>(each, out), ...); }, value);
  } else if constexpr (requires { value.has_value(); }) {
    Numbers::Put(value.has_value(), out);
    if (value) PutFields<Numbers>(*value, out);
  } else if constexpr (!std::is_same_v<T, MayEnd>) {
    Numbers::Put(static_cast<typename Numbers::Size>(value.size()), out);
    if constexpr (std::is_convertible_v<T, std::string_view>) {
      out += value;
    } else {
      for (const auto& element : value) PutFields<Numbers>(element, out);
    }
  }
}

// `value` is a new object, or a std::tie of such. Malformed bytes make `in` fail.
template <typename Numbers = FixedWidth, typename Value>
void TakeFields(Reader& in, Value&& value) {
  using T = std::remove_cvref_t<Value>;
  if constexpr (std::is_same_v<T, bool>) {
    value = in.TakeBool();
  } else if constexpr (std::is_scalar_v<T>) {
    Numbers::Take(in, value);
  } else if constexpr (requires { T::Fields(value); }) {
    TakeFields<Numbers>(in, T::Fields(value));
  } else if constexpr (requires { std::tuple_size<T>::value; }) {
    const auto take = [&in]<typename Member>(Member& member) {
      TakeFields<Numbers>(in, member);
      return !std::is_same_v<Member, const MayEnd> || !in.AtEnd();
    };
    std::apply([&take](auto&... each) { return (take(each) && ...); }, value);
  } else if constexpr (requires { value.has_value(); }) {
    if (in.TakeBool()) TakeFields<Numbers>(in, value.emplace());
  } else if constexpr (!std::is_same_v<T, MayEnd>) {
    typename Numbers::Size size = 0;
    Numbers::Take(in, size);
    if constexpr (std::is_convertible_v<T, std::string_view>) {
      value = in.TakeBytes(size);
    } else {
      // The size is untrusted. Each element consumes bytes, so the input bounds the loop.
      constexpr size_t kReservedMax = 64;
      value.reserve(std::min<size_t>(size, kReservedMax));
      for (; size > 0 && in.ok(); --size) TakeFields<Numbers>(in, value.emplace_back());
    }
  }
}

template <typename Numbers = FixedWidth, typename... T>
std::string EncodeFields(const T&... values) {
  std::string out;
  (PutFields<Numbers>(values, out), ...);
  return out;
}

// Refuses unknown members. It is for bytes that change data, of which no part may be skipped.
template <typename T>
std::optional<T> DecodeFields(std::string_view bytes) {
  Reader in(bytes);
  T value;
  TakeFields(in, value);
  if (!in.AtEnd()) return std::nullopt;
  return value;
}

// Skips the members that a later release has appended.
template <typename T, typename Numbers = FixedWidth>
std::optional<T> DecodeKnownFields(std::string_view bytes) {
  Reader in(bytes);
  T value = T();
  TakeFields<Numbers>(in, value);
  if (!in.ok()) return std::nullopt;
  return value;
}

}  // namespace base
