// Collects a KeyReport from all shards of all nodes, in every view. It knows no reply format.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "server/api/services.h"
#include "server/sampling/key_report.h"

namespace server {

struct ReportRequest {
  enum class Action : uint8_t { kNone, kStartTracking, kStopTracking, kResetTracking };

  Topic topic = Topic::kMisses;
  Action action = Action::kNone;  // Each shard takes it before it reports.
  TrackingOptions options = {};   // For kStartTracking.
};

struct ClusterKeyReport {
  KeyReport sum;
  size_t nodes = 1;  // The members of the cluster.
  // The names of those that `sum` lacks. They did not answer in time, or have no part in the
  // HOTKEYS session.
  std::vector<std::string> missing_nodes;
  size_t silent_nodes = 0;  // Those of them that did not answer.
  bool is_complete = true;  // No node is missing, and each partition had one leader.
};

// `done` runs on the calling shard.
void GatherKeyReport(Services& services, const ReportRequest& request,
                     std::function<void(ClusterKeyReport)> done);

// Removes the keys and prefixes that `user` may not read through `command`. Null is unrestricted.
void HideForbiddenNames(const acl::User* user, const Command& command, KeyReport& report);
bool IsForbiddenName(const acl::User* user, const Command& command, std::string_view name,
                     bool is_cut = false);

}  // namespace server
