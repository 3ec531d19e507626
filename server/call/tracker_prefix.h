// Finds the BCAST prefix that covers a key.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "server/call/tracker.h"

namespace server {

// Returns null if there is none. The prefixes are sorted, and only the empty one overlaps others.
inline const std::string* FindPrefix(const Tracker& tracker, std::string_view key) {
  const std::vector<std::string>& prefixes = tracker.prefixes;
  const auto after = std::upper_bound(prefixes.begin(), prefixes.end(), key);
  if (after == prefixes.begin()) return nullptr;
  const std::string& prefix = prefixes.front().empty() ? prefixes.front() : *(after - 1);
  return key.starts_with(prefix) ? &prefix : nullptr;
}

}  // namespace server
