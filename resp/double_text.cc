#include "resp/double_text.h"

#include <cassert>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <iterator>

namespace resp {

DoubleText::DoubleText(double value) {
  constexpr double kIntegerMax =
      static_cast<double>(1LL << 62);  // Up to here, whole numbers have no exponent.
  if (std::isnan(value)) {
    Append("nan");
    return;
  }
  if (std::signbit(value)) Append("-");
  value = std::fabs(value);
  if (std::isinf(value)) {
    Append("inf");
  } else if (value <= kIntegerMax && value == std::trunc(value)) {
    AppendInteger(static_cast<long long>(value));
  } else {
    char text[sizeof(text_)] = {};  // "1.25e-07" or "1e-07"
    const char* end = std::to_chars(text, std::end(text), value, std::chars_format::scientific).ptr;
    std::string_view digits(text, std::string_view(text, end).find('e'));
    const auto exponent = static_cast<int>(std::strtol(text + digits.size() + 1, nullptr, 10));
    if (digits.size() > 1) {
      text[1] = text[0];  // Overwrites the point.
      digits.remove_prefix(1);
    }
    AppendDigits(digits, exponent);
  }
}

void DoubleText::Append(std::string_view part) {
  assert(size_ + part.size() <= sizeof(text_));
  size_ += part.copy(text_ + size_, part.size());
}

void DoubleText::AppendInteger(long long value) {
  size_ = static_cast<size_t>(std::to_chars(text_ + size_, std::end(text_), value).ptr - text_);
}

void DoubleText::AppendDigits(std::string_view digits, int exponent) {
  constexpr std::string_view kZeros = "0000000";
  const int decimals = static_cast<int>(digits.size()) - 1 - exponent;
  const bool is_plain = decimals <= 0 ? decimals >= -7 : decimals < 7 || std::abs(exponent) < 4;
  if (!is_plain) {
    Append(digits.substr(0, 1));
    if (digits.size() > 1) Append(".");
    Append(digits.substr(1));
    Append(exponent < 0 ? "e" : "e+");
    AppendInteger(exponent);
  } else if (decimals <= 0) {
    Append(digits);
    Append(kZeros.substr(0, static_cast<size_t>(-decimals)));
  } else if (exponent < 0) {
    Append("0.");
    Append(kZeros.substr(0, static_cast<size_t>(-exponent) - 1));
    Append(digits);
  } else {
    const size_t whole = static_cast<size_t>(exponent) + 1;
    Append(digits.substr(0, whole));
    Append(".");
    Append(digits.substr(whole));
  }
}

}  // namespace resp
