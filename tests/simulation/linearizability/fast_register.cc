#include <algorithm>
#include <unordered_map>

#include "tests/simulation/linearizability/fast_checks.h"

namespace linearizability {
namespace {

// The write of one value and the reads that returned it. One of them took effect by `first_return`,
// and one no earlier than `last_call`. If `first_return` is earlier, the register held the value
// throughout that interval (a forward zone). Otherwise all of them can take effect at one instant
// between the two times (a backward zone). Gibbons, Korach 1997, §4.
struct Cluster {
  size_t first = 0;  // The call that returns first, and the one that is called last.
  size_t last = 0;
  int64_t first_return = kNever;
  int64_t last_call = INT64_MIN;
  bool read = false;

  bool is_forward() const { return first_return < last_call; }
  void Add(const Calls& calls, size_t call) {
    if (calls[call].returned <= first_return) {
      first_return = calls[call].returned;
      first = call;
    }
    if (calls[call].invoked >= last_call) {
      last_call = calls[call].invoked;
      last = call;
    }
  }
};

const char kAbsent[] = "(nil)";

bool IsRegister(const Calls& calls) {
  return std::all_of(calls.begin(), calls.end(), [](const Call& call) {
    if (call.command[0] == "GET") return true;
    return call.command[0] == "SET" && call.command.size() == 2 && call.command[1] != kAbsent &&
           (!call.is_known() || call.reply == "OK");
  });
}

Finding Conflict(const Calls& calls, const Cluster& one, const Cluster& other) {
  size_t culprit = one.last;
  for (const size_t call : {one.first, other.first, other.last}) {
    if (calls[call].invoked > calls[culprit].invoked) culprit = call;
  }
  const auto describe = [&](const Cluster& cluster) {
    const bool always = cluster.first_return == INT64_MIN;
    return "from\n    " + (always ? "the beginning" : ToString(calls[cluster.first])) +
           "\n  until\n    " + ToString(calls[cluster.last]) + "\n";
  };
  return Violation(culprit, "  two values would have to stand at one time: one " + describe(one) +
                                "  and the other " + describe(other));
}

// Forward zones must not overlap, and no backward zone may lie inside a forward zone.
Finding CheckZones(const Calls& calls, std::vector<Cluster> clusters) {
  std::sort(clusters.begin(), clusters.end(),
            [](const Cluster& a, const Cluster& b) { return a.first_return < b.first_return; });
  std::vector<Cluster> forward;
  for (const Cluster& cluster : clusters) {
    if (!cluster.is_forward()) continue;
    if (!forward.empty() && cluster.first_return < forward.back().last_call) {
      return Conflict(calls, forward.back(), cluster);
    }
    forward.push_back(cluster);
  }
  for (const Cluster& cluster : clusters) {
    if (cluster.is_forward()) continue;
    const auto behind = std::partition_point(
        forward.begin(), forward.end(),
        [&](const Cluster& zone) { return zone.first_return < cluster.last_call; });
    if (behind == forward.begin()) continue;
    const Cluster& zone = *std::prev(behind);
    if (cluster.first_return < zone.last_call) return Conflict(calls, zone, cluster);
  }
  return {};
}

}  // namespace

std::optional<Finding> CheckRegister(const Calls& calls) {
  if (!IsRegister(calls)) return std::nullopt;
  std::unordered_map<std::string, size_t> writes;
  for (size_t i = 0; i < calls.size(); ++i) {
    if (calls[i].command[0] != "SET") continue;
    if (!writes.emplace(calls[i].command[1], i).second) return std::nullopt;
  }
  std::unordered_map<std::string, Cluster> clusters;
  for (const auto& [value, write] : writes) clusters[value].Add(calls, write);
  for (size_t i = 0; i < calls.size(); ++i) {
    if (calls[i].command[0] != "GET" || !calls[i].is_known()) continue;
    const auto write = writes.find(calls[i].reply);
    Cluster& cluster = clusters[calls[i].reply];
    cluster.read = true;
    if (calls[i].reply == kAbsent) {  // The initial state counts as the earliest write.
      cluster.Add(calls, i);
      cluster.first_return = INT64_MIN;
      continue;
    }
    if (write == writes.end()) return Violation(i, "  nobody wrote this value\n");
    if (calls[i].returned < calls[write->second].invoked) {
      return Violation(
          i, "  read before it was written by\n    " + ToString(calls[write->second]) + "\n");
    }
    cluster.Add(calls, i);
  }
  std::vector<Cluster> zones;
  for (const auto& [value, cluster] : clusters) {
    // A write of unknown outcome that no read saw need not have happened.
    if (!cluster.read && cluster.first_return == kNever) continue;
    zones.push_back(cluster);
  }
  return CheckZones(calls, std::move(zones));
}

}  // namespace linearizability
