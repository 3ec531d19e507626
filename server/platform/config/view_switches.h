// Keeps cluster-view and the two switches that also choose it in agreement.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/platform/config/setting_table.h"

namespace server {

// The view that cluster-standalone and cluster-forward choose.
ClusterView ViewOfSwitches(const Settings& settings);
// One Redis forwards whatever cluster-forward says.
bool ContradictsForward(const Settings& settings);
void ShowViewInSwitches(Settings& settings);
// The error for two settings whose values exclude each other.
std::string Contradiction(std::string_view one, std::string_view other, const Settings& settings);

// Makes cluster-view and cluster-forward agree after CONFIG SET has changed `named`. Returns the
// error, or an empty string.
std::string SwitchView(const std::vector<const Setting*>& named, const Settings& old,
                       Settings& changed);

}  // namespace server
