// The memory that a container cannot reclaim, apart from this process's own pages
// (docs/internals/process-memory.md).
#pragma once

#include <cstdint>
#include <filesystem>

namespace server {

// All fields are 0 outside a container.
struct ContainerAccount {
  uint64_t limit_bytes = 0;
  uint64_t socket_bytes = 0;
  uint64_t file_bytes = 0;    // tmpfs and shared memory.
  uint64_t kernel_bytes = 0;  // Page tables, stacks and slabs.
  uint64_t other_process_bytes = 0;
  // Kubernetes waits to lower the limit, and all but the page cache fits below the new one.
  bool awaits_page_cache = false;

  uint64_t sum() const { return socket_bytes + file_bytes + kernel_bytes + other_process_bytes; }
  // The part that does not fit between the two limits, and so counts like resident memory.
  uint64_t ChargeAgainst(uint64_t process_limit) const;
};

struct MemoryGroup {
  std::filesystem::path folder;
  uint64_t limit_bytes = UINT64_MAX;
  bool is_shrinking = false;  // The kernel still has a higher limit for the container.
};

// Returns the group with the lowest memory limit among this process's control group and its
// ancestors. memory.high counts, because the kernel stalls a process above it. So does the limit
// that Kubernetes wants for the container, in /etc/loomcache/pod/memory-limit. For a limit whose
// group is hidden, the folder is that of the process's own group. `root` holds etc, proc and sys.
MemoryGroup FindMemoryGroup(const std::filesystem::path& root);

ContainerAccount ReadContainerAccount(const std::filesystem::path& root, const MemoryGroup& group);

// Asks the kernel to forget the cached pages of all files below `folder`. It blocks.
void DropPageCache(const std::filesystem::path& folder);

// Any thread may call these two. They are defined in spare_memory.cc, which the simulator replaces.
ContainerAccount RecentContainerAccount();  // Of this process's container, at most 20 ms old.
uint64_t ContainerBytesForFiles();  // What a tmpfs may take now. UINT64_MAX outside a container.

}  // namespace server
