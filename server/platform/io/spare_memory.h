// Whether this process can take more memory before an allocation fails or the kernel kills it.
#pragma once

#include <cstdint>

namespace server {

// The bytes until the resident memory and the container's charge reach `limit`, or the process
// nears `ulimit -v` or `ulimit -d`. With `purges`, free pages first return to the system.
uint64_t SpareBytesBelow(uint64_t limit, bool purges);
bool AreAddressesLimited();  // By one of these `ulimit` options.

uint64_t MachineMemoryBytes();
uint64_t ContainerMemoryBytes();  // 0 unless the control group has less than the machine.

}  // namespace server
