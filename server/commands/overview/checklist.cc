// Decides what is wrong with the way in which a cluster is set up.
#include <algorithm>
#include <map>

#include "server/commands/overview/status.h"
#include "server/commands/overview/wording.h"

namespace server::overview {
namespace {

constexpr uint64_t kClockSkewMsMax = 5000;  // A report may be some seconds old.

struct ChecklistItem {
  std::string_view code;
  bool (*is_open)(const NodeRow& node, const Status& status);  // The node has facts.
  std::string_view text;                                       // The list of nodes follows.
  std::string_view remedy;
};

constexpr ChecklistItem kChecklist[] = {
    {"no-password", [](const NodeRow& n, const Status&) { return n.facts->lacks_password; },
     "Clients need no password on", "Set requirepass."},
    {"no-memory-limit",
     [](const NodeRow& n, const Status&) {
       return n.facts->memory_limit_bytes == 0 && n.facts->data_limit_bytes == 0;
     },
     "Nothing limits the memory of", "Set maxmemory-process."},
    {"no-probes", [](const NodeRow& n, const Status&) { return n.facts->http_port == 0; },
     "There are no probes and metrics on", "Set http-port."},
    {"same-machine",
     [](const NodeRow& n, const Status& status) {
       return !n.node.host.empty() &&
              std::ranges::count_if(status.nodes, [&](const NodeRow& other) {
                return other.node.host == n.node.host;
              }) > 1;
     },
     "An IP address is shared by", "Run each node on a machine of its own."},
    {"clocks-differ",
     [](const NodeRow& n, const Status& status) {
       const auto [earlier, later] = std::minmax(n.facts->time_ms, status.now_ms);
       return earlier != 0 && later - earlier > kClockSkewMsMax;
     },
     "The clock is over 5 seconds from this node's on",
     "Synchronise the clocks, because keys expire by them."},
};

std::string ListOfNodes(const Status& status, const std::vector<size_t>& nodes) {
  std::vector<std::string> names;
  names.reserve(nodes.size());
  for (const size_t node : nodes) names.push_back(status.nodes[node].name);
  return Listed("node", names);
}

}  // namespace

std::optional<Finding> FindDifferentSetting(const Status& status) {
  for (size_t setting = 0; setting < std::size(kCommonSettings); ++setting) {
    std::map<std::string, std::vector<size_t>> nodes;  // By value.
    for (size_t i = 0; i < status.nodes.size(); ++i) {
      const std::optional<NodeFacts>& facts = status.nodes[i].facts;
      if (facts && setting < facts->common_settings.size())
        nodes[facts->common_settings[setting]].push_back(i);
    }
    if (nodes.size() < 2) continue;
    const auto& [value, fewest] =
        *std::ranges::min_element(nodes, {}, [](const auto& each) { return each.second.size(); });
    return Finding{"settings-differ", Severity::kWarning,
                   "The setting " + std::string(kCommonSettings[setting]) + " is " + value +
                       " only on " + ListOfNodes(status, fewest) + ".",
                   "Give all nodes the same value.", fewest};
  }
  return std::nullopt;
}

std::vector<Finding> ChecklistOf(const Status& status) {
  std::vector<Finding> open;
  for (const ChecklistItem& item : kChecklist) {
    std::vector<size_t> nodes;
    for (size_t i = 0; i < status.nodes.size(); ++i) {
      if (status.nodes[i].facts && item.is_open(status.nodes[i], status)) nodes.push_back(i);
    }
    if (nodes.empty()) continue;
    open.push_back({item.code, Severity::kWarning,
                    std::string(item.text) + " " + ListOfNodes(status, nodes) + ".",
                    std::string(item.remedy), nodes});
  }
  if (status.is_cache || IsStandby(status.standby) || !status.cluster.continuous_backups.empty())
    return open;
  constexpr const char* kRemedy = "Run loomcache-admin backup --continuous, and try a restore.";
  if (status.cluster.backup) {
    open.push_back({"no-continuous-backup", Severity::kWarning,
                    "A mistake would lose all writes since the last backup.", kRemedy});
  } else {
    open.push_back(
        {"never-backed-up", Severity::kWarning, "The store has never been backed up.", kRemedy});
  }
  return open;
}

}  // namespace server::overview
