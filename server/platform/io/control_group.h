// The limits that a container or a service manager has set for this process.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string_view>
#include <vector>

namespace server {

// Returns the folders of this process's control group and of its ancestors, in version 2 and in
// version 1 of `controller`. They need not exist. `root` holds proc and sys.
std::vector<std::filesystem::path> ControlGroupFolders(const std::filesystem::path& root,
                                                       std::string_view controller);

// Returns the lowest CPU limit in those folders, in cores.
std::optional<double> ControlGroupCoresMax(const std::filesystem::path& root);

// The cores that this process can count on, at least 1. A container that limits only its memory
// shares the machine with others, and gets 1.
int64_t OwnCores();
// The most CPU that this process can use, in cores. It may be less than 1.
double OwnCpuLimit();

}  // namespace server
