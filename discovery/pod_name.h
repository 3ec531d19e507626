// The DNS names of a StatefulSet's pod.
#pragma once

#include <string>

namespace discovery {

struct Pod {
  std::string name;     // loomcache-0
  std::string service;  // The headless service as configured, possibly with its domain.
  std::string namespace_name;
  std::string domain;  // The Kubernetes cluster domain. Empty: use the search domains.
};

// Returns <pod>.<service>.<namespace>.svc[.<domain>]. Returns an empty string if the pod's name is
// missing, or if an unqualified service has no namespace.
std::string HostNameOf(const Pod& pod);

// The service name to look up. It is fully qualified if namespace and domain are known, which
// avoids useless queries for search domains.
std::string ServiceNameOf(const Pod& pod);

}  // namespace discovery
