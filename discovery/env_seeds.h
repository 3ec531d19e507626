// Peers from environment variables: `discovery env`. It suits setups with one variable per node,
// such as a Kubernetes Service per pod, or numbered templates.
#pragma once

#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "discovery/endpoint.h"

namespace discovery {

// Whether a variable names a single peer:
//   LOOMCACHE_SEED_<n>=host:port
//   LOOMCACHE_<n>_SERVICE_HOST=10.0.0.1 with LOOMCACHE_<n>_SERVICE_PORT_BUS=17001, as the kubelet
//   sets them for a Service loomcache-<n> that has a port named bus
bool IsSeedVariable(std::string_view name);

// Returns the peers from these "NAME=value" pairs: seeds first, then Services, each ordered by n. A
// Service without a bus port is skipped. A malformed or duplicate endpoint is an error.
std::expected<std::vector<Endpoint>, Error> SeedsFromEnvironment(
    std::span<const std::string> environment);

}  // namespace discovery
