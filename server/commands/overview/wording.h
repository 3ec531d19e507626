// Names and lists in the sentences of findings and events.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/api/topology.h"

namespace server::overview {

// The address for clients, or the first digits of the id while the address is unknown.
inline std::string DisplayName(const ClusterNode& node) {
  const std::string& host = node.hostname.empty() ? node.host : node.hostname;
  const int port = node.PortFor(/*encrypted=*/false);
  if (host.empty() || port == 0) return node.name.substr(0, 8);
  const bool is_ipv6 = host.find(':') != std::string::npos;
  return (is_ipv6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

// "1 key", "2 keys"
inline std::string Counted(uint64_t count, std::string_view noun) {
  return std::to_string(count).append(" ").append(noun).append(count == 1 ? "" : "s");
}

// "node a", "nodes a and b", "nodes a, b, c, d and 7 more"
inline std::string Listed(std::string_view noun, const std::vector<std::string>& names) {
  const size_t shown = names.size() > 5 ? 4 : names.size();
  std::string text = std::string(noun).append(names.size() == 1 ? " " : "s ");
  for (size_t i = 0; i < shown; ++i) {
    if (i > 0) text += i + 1 == names.size() ? " and " : ", ";
    text += names[i];
  }
  if (shown < names.size()) text += " and " + std::to_string(names.size() - shown) + " more";
  return text;
}

inline std::string Listed(std::string_view noun, const std::vector<uint32_t>& numbers) {
  std::vector<std::string> names;
  for (const uint32_t number : numbers) names.push_back(std::to_string(number));
  return Listed(noun, names);
}

// A split moves slots to a partition that has none, and a merge moves a partition's last slots.
inline std::string_view KindOf(const discovery::SlotMove& move,
                               const discovery::PartitionMap& map) {
  if (map.SlotsOf(move.to).empty()) return "split";
  return map.SlotsOf(move.from) == move.slots ? "merge" : "move";
}

}  // namespace server::overview
