// The environment and the command line, as directives.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "server/config/config_file.h"

namespace server {

// Reads variables that begin with LOOMCACHE_. An unknown one only causes a warning, because another
// program may share the prefix. Variables that Kubernetes injects for Services are skipped, with a
// warning if one matches a setting. Seed variables are left to FillFromEnvironment (environment.h).
struct Environment {
  std::vector<Directive> directives;
  std::vector<std::string> warnings;
};
tl::expected<Environment, ConfigError> ReadEnvironment(std::span<const std::string> environment);

// The syntax of redis-server: a file, then options with their values, as separate arguments or as
// one ("--save 60 1000"). The first argument may be "redis-server", as in container commands
// written for its image.
struct CommandLine {
  std::string file;  // Empty: none.
  bool reads_standard_input = false;
  std::vector<Directive> directives;
};
tl::expected<CommandLine, ConfigError> ReadCommandLine(std::span<const std::string> arguments);

}  // namespace server
