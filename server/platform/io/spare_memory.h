// Whether this process can take more memory before an allocation fails or the kernel kills it.
#pragma once

#include <cstdint>
#include <filesystem>

namespace server {

// Considers the machine's memory, the control group's limit, `ulimit -v` and `ulimit -d`. It reads
// several files of the kernel, so it is for large allocations only.
bool HasSpareMemory(uint64_t bytes);

// The control group's limit, or the machine's memory if that is less.
uint64_t AvailableMemoryBytes();

// Returns the lowest memory limit of this process's control group and its ancestors, or UINT64_MAX.
// `root` holds proc and sys.
uint64_t ControlGroupBytesMax(const std::filesystem::path& root);

}  // namespace server
