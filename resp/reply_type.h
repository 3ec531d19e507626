// The type of a reply that was stored or has come from another thread or node. The code that runs a
// handler asks its Writer instead.
#pragma once

#include <optional>
#include <string_view>

#include "base/parse_number.h"

namespace resp {

inline bool IsError(std::string_view reply) { return reply.starts_with('-'); }
inline std::string_view FailureOf(std::string_view reply) { return IsError(reply) ? reply : ""; }

inline bool IsNull(std::string_view reply) {
  return reply == "$-1\r\n" || reply == "*-1\r\n" || reply == "_\r\n";
}

// Returns the payload of a bulk string, or nullopt for any other reply.
inline std::optional<std::string_view> BulkOf(std::string_view reply) {
  const size_t begin = reply.find('\n') + 1;
  if (!reply.starts_with('$') || begin == 0 || reply.size() < begin + 2) return std::nullopt;
  return reply.substr(begin, reply.size() - begin - 2);
}

// Returns the value of an integer reply, or nullopt for any other reply.
template <typename Integer>
std::optional<Integer> IntegerOf(std::string_view reply) {
  if (!reply.starts_with(':') || reply.size() < 3) return std::nullopt;
  return base::ParseNumber<Integer>(reply.substr(1, reply.size() - 3));
}

}  // namespace resp
