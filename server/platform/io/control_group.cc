#include "server/platform/io/control_group.h"

#include <sched.h>

#include <algorithm>
#include <fstream>
#include <string>

#include "server/platform/io/spare_memory.h"

namespace server {
namespace {

// Without a limit, version 2 has the quota "max", and version 1 has -1.
std::optional<double> CoresIn(const std::filesystem::path& folder) {
  int64_t quota_us = 0;
  int64_t period_us = 0;
  if (!(std::ifstream(folder / "cpu.max") >> quota_us >> period_us)) {
    std::ifstream(folder / "cpu.cfs_quota_us") >> quota_us;
    std::ifstream(folder / "cpu.cfs_period_us") >> period_us;
  }
  if (quota_us <= 0 || period_us <= 0) return std::nullopt;
  return static_cast<double>(quota_us) / static_cast<double>(period_us);
}

double AllowedCores() {
  cpu_set_t allowed;
  return sched_getaffinity(0, sizeof allowed, &allowed) == 0 ? CPU_COUNT(&allowed) : 1;
}

}  // namespace

// A line of /proc/self/cgroup is "0::/path" for version 2, and "4:cpu,cpuacct:/path" for version 1.
std::vector<std::filesystem::path> ControlGroupFolders(const std::filesystem::path& root,
                                                       std::string_view controller) {
  std::vector<std::filesystem::path> folders;
  std::ifstream file(root / "proc/self/cgroup");
  for (std::string line; std::getline(file, line);) {
    const size_t slash = line.find('/');
    if (slash == std::string::npos) continue;
    const std::filesystem::path group = line.substr(slash);
    line.resize(slash);
    std::filesystem::path folder = root / "sys/fs/cgroup";
    if (line != "0::") {
      std::ranges::replace(line, ':', ',');
      if (line.find("," + std::string(controller) + ",") == std::string::npos) continue;
      folder /= controller;
    }
    folders.push_back(folder);
    for (const std::filesystem::path& part : group.relative_path())
      folders.push_back(folder /= part);
  }
  return folders;
}

std::optional<double> ControlGroupCoresMax(const std::filesystem::path& root) {
  std::optional<double> lowest;
  for (const std::filesystem::path& folder : ControlGroupFolders(root, "cpu")) {
    if (const auto cores = CoresIn(folder)) lowest = std::min(*cores, lowest.value_or(*cores));
  }
  return lowest;
}

int64_t OwnCores() {
  const double cores = AllowedCores();
  const double limit = ControlGroupCoresMax("/").value_or(ContainerMemoryBytes() != 0 ? 1 : cores);
  return static_cast<int64_t>(std::clamp(limit, 1.0, cores));
}

double OwnCpuLimit() {
  const double cores = AllowedCores();
  return std::min(ControlGroupCoresMax("/").value_or(cores), cores);
}

}  // namespace server
