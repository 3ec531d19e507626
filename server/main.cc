// loomcache [file] [--key value ...]
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <functional>
#include <iostream>
#include <string>
#include <vector>

#include "server/node/command_line.h"
#include "server/node/growth.h"
#include "server/node/live_config.h"
#include "server/node/node.h"
#include "server/node/start_check.h"
#include "server/platform/config/config.h"
#include "server/platform/config/information.h"
#include "server/platform/io/container_account.h"
#include "server/platform/io/control_group.h"
#include "server/platform/io/process_memory.h"
#include "server/platform/io/process_signals.h"
#include "server/platform/io/service_manager.h"
#include "server/platform/logging/destinations.h"
#include "server/platform/logging/logging.h"
#include "storage/disk/failpoint.h"
#include "storage/disk/memory_disk.h"

namespace {

// Relative file names in the settings are relative to the data directory.
bool EnterDirectory(const std::string& directory) {
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  std::filesystem::current_path(directory, error);
  if (error)
    std::fprintf(stderr, "cannot use dir %s: %s\n", directory.c_str(), error.message().c_str());
  return !error;
}

// A supervised process stays in the foreground, because the service manager waits for its pid.
bool Daemonize(const server::Settings& settings) {
  if (!settings.daemonize || server::IsSupervised(settings)) return true;
  if (daemon(/*nochdir=*/1, /*noclose=*/0) == 0) return true;
  server::logging::Error("cannot go to the background: {}", std::strerror(errno));
  return false;
}

int Check(server::Config& config) {
  server::logging::SetLevel(server::logging::Level::kOff);
  for (const std::string& warning : config.TakeWarnings()) {
    std::fprintf(stderr, "warning: %s\n", warning.c_str());
  }
  const std::vector<std::string> faults = server::CheckStart(config.settings());
  for (const std::string& fault : faults) std::fprintf(stderr, "%s\n", fault.c_str());
  if (faults.empty()) std::puts("The configuration is valid.");
  return faults.empty() ? 0 : 1;
}

int Run(server::Config config, const server::Growth& growth) {
  int exit_code = 1;
  {
    server::Node node(std::move(config));
    if (node.Open(growth)) exit_code = node.Run();
  }
  server::RemovePidFile();
  return exit_code;
}

}  // namespace

int main(int argc, char** argv) {
  server::IgnoreSignals();
  server::EndOnSignals();
  server::Config::Sources sources;
  sources.arguments.assign(argv + 1, argv + argc);
  for (char** variable = environ; *variable != nullptr; ++variable)
    sources.environment.emplace_back(*variable);
  sources.standard_input = &std::cin;
  sources.cores = server::OwnCores();
  sources.cpu_limit = server::OwnCpuLimit();
  if (const auto text = server::Information(sources.arguments)) {
    std::fputs(*text ? (*text)->c_str() : text->error().c_str(), *text ? stdout : stderr);
    return *text ? 0 : 1;
  }
  const bool only_checks = !sources.arguments.empty() && sources.arguments[0] == "--check-config";
  if (only_checks) sources.arguments.erase(sources.arguments.begin());
  if (only_checks && !sources.arguments.empty() && sources.arguments[0].empty()) {
    std::fputs("--check-config: the file name is empty\n", stderr);
    return 1;
  }
  server::HideSecrets(argc, argv);
  server::logging::SetFormat();
  server::Growth growth;
  server::Config::ClusterSource cluster{.recall =
                                            std::bind_front(&server::Growth::Recall, &growth)};
  if (!only_checks) cluster.ask = std::bind_front(&server::Growth::Prepare, &growth);
  auto config = server::Config::Load(sources, cluster);
  if (!config) {
    std::fprintf(stderr, "%s\n", config.error().what.c_str());
    return 1;
  }
  // A test that relies on failpoints would test nothing.
  if (std::getenv("LOOMCACHE_FAILPOINTS") != nullptr && !storage::HasFailpoints()) {
    std::fputs("LOOMCACHE_FAILPOINTS: this program was built without failpoints\n", stderr);
    return 1;
  }
  if (only_checks) return Check(*config);
  if (!EnterDirectory(config->settings().dir)) return 1;
  if (!server::logging::OpenDestinations(config->settings())) return 1;
  server::ApplyLogLevel(config->settings());
  if (!Daemonize(config->settings())) return 1;
  for (const std::string& warning : config->TakeWarnings()) server::logging::Warn("{}", warning);
  server::PurgeInBackground();  // Its threads would not survive Daemonize.
  storage::LimitMemoryDisks(server::ContainerBytesForFiles);
  const std::string logfile = config->settings().logfile;
  const int exit_code = Run(std::move(*config), growth);
  if (exit_code != 0 && !logfile.empty()) {
    std::error_code ignored;
    std::fprintf(stderr, "loomcache failed; the reason is in %s\n",
                 std::filesystem::absolute(logfile, ignored).c_str());
  }
  return exit_code;
}
