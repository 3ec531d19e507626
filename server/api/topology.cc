#include "server/api/topology.h"

#include <cinttypes>
#include <cstdio>
#include <iterator>

namespace server {
namespace {

constexpr std::string_view kUnfitWords[] = {"no", "busy", "slow", "full", "behind", "stopping"};

}  // namespace

std::string_view WordOf(Unfit unfit) { return kUnfitWords[static_cast<size_t>(unfit)]; }

Unfit UnfitFromWord(std::string_view word) {
  for (size_t i = 0; i < std::size(kUnfitWords); ++i) {
    if (kUnfitWords[i] == word) return static_cast<Unfit>(i);
  }
  return Unfit::kNo;
}

std::string NameOf(const Topology& topology, raft::NodeId node) {
  const ClusterNode* known = topology.Find(node);
  if (known != nullptr) return known->name;
  char digits[17];
  std::snprintf(digits, sizeof digits, "%016" PRIx64, node);
  return std::string(digits, 12);  // Only these digits come from the node's name.
}

std::string EndpointHost(const ClusterNode& node, bool prefer_hostname) {
  if (!prefer_hostname) return node.host;
  return node.hostname.empty() ? "?" : node.hostname;
}

}  // namespace server
