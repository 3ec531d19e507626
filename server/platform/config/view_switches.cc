#include "server/platform/config/view_switches.h"

#include <algorithm>

namespace server {

ClusterView ViewOfSwitches(const Settings& settings) {
  if (settings.shown_cluster_standalone) return ClusterView::kOneRedis;
  return settings.shown_cluster_forward ? ClusterView::kForwarding : ClusterView::kRedisCluster;
}

bool ContradictsForward(const Settings& settings) {
  return !settings.one_redis() && settings.shown_cluster_forward != settings.forwards();
}

void ShowViewInSwitches(Settings& settings) {
  settings.shown_cluster_standalone = settings.one_redis();
  if (!settings.one_redis()) settings.shown_cluster_forward = settings.forwards();
}

std::string Contradiction(std::string_view one, std::string_view other, const Settings& settings) {
  return "'" + FormatLine(*FindSetting(one), settings) + "' contradicts '" +
         FormatLine(*FindSetting(other), settings) + "'";
}

std::string SwitchView(const std::vector<const Setting*>& named, const Settings& old,
                       Settings& changed) {
  const auto is_named = [&named](std::string_view name) {
    return std::ranges::find(named, name, &Setting::name) != named.end();
  };
  if (changed.one_redis() != old.one_redis()) return "'one-redis' is fixed at the start";
  if (!is_named("cluster-view")) {
    changed.cluster_view = ViewOfSwitches(changed);
  } else if (is_named("cluster-forward") && ContradictsForward(changed)) {
    return Contradiction("cluster-view", "cluster-forward", changed);
  }
  ShowViewInSwitches(changed);
  return {};
}

}  // namespace server
