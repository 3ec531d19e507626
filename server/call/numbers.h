// Parses and formats numbers in arguments and values exactly as Redis does, refusals included.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ascii.h"
#include "storage/types/number.h"

namespace server::commands {

using storage::FormatLongDouble;
using storage::ParseDouble;
using storage::ParseInteger;
using storage::ParseLongDouble;

// Formats with "%.17g", for logged scores and for DEBUG DIGEST. Replies use resp::DoubleText.
std::string FormatScore(double value);

constexpr bool FitsInt32(int64_t number) { return number >= INT32_MIN && number <= INT32_MAX; }

std::optional<int64_t> AddWithoutOverflow(int64_t a, int64_t b);

// Parses a SCAN cursor: any text that strtoul consumes entirely.
std::optional<uint64_t> ParseCursor(std::string_view text);

using base::EqualsIgnoreCase;  // For the options of commands.

// A number as decimal digits, without allocation.
class Decimal {
 public:
  explicit Decimal(int64_t value) {
    size_ =
        static_cast<size_t>(std::to_chars(digits_, digits_ + sizeof(digits_), value).ptr - digits_);
  }
  std::string_view view() const { return {digits_, size_}; }

 private:
  char digits_[20];  // The longest is -9223372036854775808.
  size_t size_;
};

}  // namespace server::commands
