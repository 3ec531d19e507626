#include "server/call/numbers.h"

#include <array>
#include <cerrno>
#include <cstdio>
#include <cstdlib>

namespace server::commands {

std::string FormatScore(double value) {
  std::array<char, 40> buffer;
  const int length = std::snprintf(buffer.data(), buffer.size(), "%.17g", value);
  return {buffer.data(), static_cast<size_t>(length)};
}

std::optional<int64_t> AddWithoutOverflow(int64_t a, int64_t b) {
  int64_t sum = 0;
  if (__builtin_add_overflow(a, b, &sum)) return std::nullopt;
  return sum;
}

std::optional<uint64_t> ParseCursor(std::string_view text) {
  // Unlike Redis, accept negative numbers: our cursors use all 64 bits, and clients may sign them.
  if (text.empty()) return std::nullopt;
  const std::string terminated(text);
  char* parsed_end = nullptr;
  errno = 0;
  const unsigned long long value = std::strtoull(terminated.c_str(), &parsed_end, 10);
  if (parsed_end != terminated.c_str() + terminated.size() || errno == ERANGE) return std::nullopt;
  return value;
}

}  // namespace server::commands
