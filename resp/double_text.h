// A floating-point number as Redis prints it since 7.2, without allocation.
#pragma once

#include <cstddef>
#include <string_view>

namespace resp {

// Has the fewest digits that read back as the same number: 0.1, 1e-7, 5e+18, -0, inf, nan. For
// about one number in 2,000 Redis prints one digit more, or another last digit, with the same
// value.
class DoubleText {
 public:
  explicit DoubleText(double value);
  std::string_view view() const { return {text_, size_}; }

 private:
  void Append(std::string_view part);
  void AppendInteger(long long value);
  // The number is `digits` with a point after the first, times 10 to the power of `exponent`.
  void AppendDigits(std::string_view digits, int exponent);

  char text_[32];
  size_t size_ = 0;
};

}  // namespace resp
