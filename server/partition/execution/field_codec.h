// Encodes a struct whose static function `Fields` ties its members.
//
// Members follow each other without padding. Numbers are little-endian, and strings and vectors
// begin with their size as u32. Decoding treats the bytes as untrusted.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>

#include "base/little_endian.h"

namespace server {

template <typename T>
void PutFields(const T& value, std::string& out) {
  if constexpr (std::is_scalar_v<T>) {
    base::PutInteger(value, out);
  } else if constexpr (requires { T::Fields(value); }) {
    std::apply([&out](const auto&... each) { (PutFields(each, out), ...); }, T::Fields(value));
  } else {
    base::PutInteger(static_cast<uint32_t>(value.size()), out);
    if constexpr (std::is_same_v<T, std::string>) {
      out += value;
    } else {
      for (const auto& element : value) PutFields(element, out);
    }
  }
}

template <typename T>
void TakeFields(base::Reader& in, T& value) {
  if constexpr (std::is_same_v<T, bool>) {
    value = in.TakeBool();
  } else if constexpr (std::is_scalar_v<T>) {
    value = in.Take<T>();
  } else if constexpr (std::is_same_v<T, std::string>) {
    value = in.TakeBytes(in.Take<uint32_t>());
  } else if constexpr (requires { T::Fields(value); }) {
    std::apply([&in](auto&... each) { (TakeFields(in, each), ...); }, T::Fields(value));
  } else {
    // The count is untrusted. Each element consumes bytes, so the input bounds the loop.
    constexpr uint32_t kReservedMax = 64;
    auto left = in.Take<uint32_t>();
    value.reserve(std::min(left, kReservedMax));
    for (; left > 0 && in.ok(); --left) TakeFields(in, value.emplace_back());
  }
}

template <typename T>
std::string EncodeFields(const T& value) {
  std::string out;
  PutFields(value, out);
  return out;
}

template <typename T>
std::optional<T> DecodeFields(std::string_view bytes) {
  base::Reader in(bytes);
  T value;
  TakeFields(in, value);
  if (!in.AtEnd()) return std::nullopt;
  return value;
}

}  // namespace server
