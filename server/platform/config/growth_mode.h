// Tells apart the ways in which a node finds its cluster (docs/cluster/growing.md).
#pragma once

#include "server/platform/config/settings.h"

namespace server {

// Whether the node has no `bootstrap-expect`: its cluster begins with one node, and others join.
inline bool GrowsFromOne(const Settings& settings) {
  return settings.cluster_enabled && settings.bootstrap_expect == 0;
}

// Whether the node founds such a cluster, if it has none. Of a StatefulSet, only pod 0 does.
inline bool IsFirstNode(const Settings& settings) {
  return GrowsFromOne(settings) && settings.cluster_allow_join && settings.cluster_join.empty() &&
         (settings.discovery != DiscoveryKind::kDns || settings.pod_name.ends_with("-0"));
}

}  // namespace server
