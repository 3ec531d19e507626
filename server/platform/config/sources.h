// Reads the environment and the command line.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "server/platform/config/config_file.h"
#include "server/platform/config/settings.h"

namespace server {

// Reads variables that begin with LOOMCACHE_. An unknown one only causes a warning, because another
// program may share the prefix. Variables that Kubernetes injects for Services are skipped, with a
// warning if one matches a setting. Seed variables are left to FillFromEnvironment.
struct Environment {
  std::vector<Directive> directives;
  std::vector<std::string> warnings;
};
std::expected<Environment, ConfigError> ReadEnvironment(std::span<const std::string> environment);

// The syntax of redis-server: a file, then options with their values, as separate arguments or as
// one ("--save 60 1000"). The first argument may be "redis-server", as in container commands
// written for its image.
struct CommandLine {
  std::string file;  // Empty: none.
  bool reads_standard_input = false;
  std::vector<Directive> directives;
};
std::expected<CommandLine, ConfigError> ReadCommandLine(std::span<const std::string> arguments);

// Reads the variables that are not settings: one for each peer, and the pod details from the
// Kubernetes downward API. A manifest then need not repeat them.
//
// Call after all sources are read. Fills in only values that no source has set:
//   seeds                      more of them, with `discovery env` (discovery/env_seeds.h)
//   pod-name                   POD_NAME, or the first label of HOSTNAME, with `discovery dns`
//   pod-namespace              POD_NAMESPACE, likewise
//   cluster-announce-hostname  the pod's name in DNS, if it is known (discovery/pod_name.h)
// Returns the error, or an empty string.
std::string FillFromEnvironment(std::span<const std::string> environment, Settings& settings);

// Drops availability-zone if any source has node-zone. Release 0.2.0 has ignored the former, so a
// configuration may have both.
void PreferNodeZone(std::initializer_list<std::vector<Directive>*> sources);

}  // namespace server
