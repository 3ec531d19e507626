// Reads environment variables other than settings: one for each peer, and the pod details from the
// Kubernetes downward API. A manifest then need not repeat them.
#pragma once

#include <span>
#include <string>

#include "server/config/settings.h"

namespace server {

// Call after all sources are read. Fills in only values that no source has set:
//   seeds                      more of them, with `discovery env` (discovery/env_seeds.h)
//   pod-name                   POD_NAME, or the first label of HOSTNAME, with `discovery dns`
//   pod-namespace              POD_NAMESPACE, likewise
//   cluster-announce-hostname  the pod's name in DNS, if it is known (discovery/pod_name.h)
// Returns the error, or an empty string.
std::string FillFromEnvironment(std::span<const std::string> environment, Settings& settings);

}  // namespace server
