// Whether this process can take more memory before an allocation fails or the kernel kills it.
#pragma once

#include <cstdint>
#include <filesystem>

namespace server {

// The bytes until the resident memory reaches `limit`, or the process nears `ulimit -v` or
// `ulimit -d`. With `purges`, free pages first return to the system.
uint64_t SpareBytesBelow(uint64_t limit, bool purges);

uint64_t MachineMemoryBytes();
uint64_t ContainerMemoryBytes();  // 0 unless the control group has less than the machine.

// Returns the lowest memory limit of this process's control group and its ancestors, or UINT64_MAX.
// memory.high counts, because the kernel stalls a process above it. `root` holds proc and sys.
uint64_t ControlGroupBytesMax(const std::filesystem::path& root);

}  // namespace server
