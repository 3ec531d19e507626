// Converts Lua numbers to integers. C leaves out-of-range conversions undefined, but clients rely
// on the results that Redis gets from its CPUs.
#pragma once

#include <cstdint>

namespace server::scripting {

inline constexpr double kTwoTo63 = 9223372036854775808.0;

// Returns INT64_MIN if the number is out of range.
constexpr int64_t ToInteger(double number) {
  return number >= -kTwoTo63 && number < kTwoTo63 ? static_cast<int64_t>(number) : INT64_MIN;
}

constexpr uint64_t ToUnsigned(double number) {
  if (!(number >= kTwoTo63)) return static_cast<uint64_t>(ToInteger(number));
  return number < 2 * kTwoTo63 ? static_cast<uint64_t>(number) : 0;
}

}  // namespace server::scripting
