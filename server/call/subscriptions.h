// A connection's subscriptions (SUBSCRIBE, PSUBSCRIBE, SSUBSCRIBE).
#pragma once

#include <array>
#include <cstddef>
#include <set>
#include <string>

namespace server {

enum class ChannelKind { kPlain, kPattern, kSharded };

struct Subscriptions {
  std::array<std::set<std::string, std::less<>>, 3> names;  // By ChannelKind.

  std::set<std::string, std::less<>>& of(ChannelKind kind) {
    return names[static_cast<size_t>(kind)];
  }
  const std::set<std::string, std::less<>>& of(ChannelKind kind) const {
    return names[static_cast<size_t>(kind)];
  }
  bool any() const { return !names[0].empty() || !names[1].empty() || !names[2].empty(); }
};

}  // namespace server
