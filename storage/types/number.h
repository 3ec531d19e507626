// Numbers as Redis reads and prints them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace storage {

inline constexpr size_t kIntegerDigitsMax = 20;  // The length of "-9223372036854775808".
using IntegerBuffer = char[kIntegerDigitsMax];

// Accepts only the output of FormatInteger: no blanks, plus sign, leading zeros or "-0".
std::optional<int64_t> ParseInteger(std::string_view text);

// Accepts text that strtod consumes completely, including "inf" and hexadecimal. Rejects leading
// blanks, NaN and overflow.
std::optional<double> ParseDouble(std::string_view text);
std::optional<long double> ParseLongDouble(std::string_view text);

// The view lies in `buffer`.
std::string_view FormatInteger(int64_t value, IntegerBuffer& buffer);
// Formats as INCRBYFLOAT does: fixed notation with 17 decimals, without trailing zeros.
std::string FormatLongDouble(long double value);

}  // namespace storage
