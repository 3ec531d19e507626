#include "server/platform/io/container_account.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <optional>
#include <string>
#include <string_view>

#include "base/parse_number.h"
#include "server/platform/io/control_group.h"

namespace server {
namespace {

uint64_t BytesBeyond(uint64_t whole, uint64_t part) { return whole - std::min(whole, part); }

// Without a limit the file says "max", or does not exist.
std::optional<uint64_t> NumberIn(const std::filesystem::path& path) {
  uint64_t number = 0;
  if (!(std::ifstream(path) >> number)) return std::nullopt;
  return number;
}

std::string MemoryStatIn(const std::filesystem::path& folder) {
  std::string stat;
  std::getline(std::ifstream(folder / "memory.stat"), stat, '\0');
  return stat;
}

// Version 1 has a number near INT64_MAX for a group without a limit.
std::optional<uint64_t> LimitIn(const std::filesystem::path& folder) {
  constexpr uint64_t kUnlimitedBytesMin = uint64_t{1} << 62;
  uint64_t lowest = UINT64_MAX;
  for (const char* file : {"memory.max", "memory.high", "memory.limit_in_bytes"})
    lowest = std::min(lowest, NumberIn(folder / file).value_or(UINT64_MAX));
  if (lowest >= kUnlimitedBytesMin) return std::nullopt;
  return lowest;
}

// Each line of memory.stat is a name and a number.
std::optional<uint64_t> StatField(std::string_view stat, std::string_view name) {
  for (size_t at = stat.find(name); at != std::string_view::npos; at = stat.find(name, at + 1)) {
    const std::string_view rest = stat.substr(at + name.size());
    if ((at == 0 || stat[at - 1] == '\n') && rest.starts_with(' '))
      return base::ParseNumber<uint64_t>(rest.substr(1, rest.find('\n') - 1));
  }
  return std::nullopt;
}

// If the file cannot be read, no memory may be taken for that of other processes.
uint64_t OwnAnonymousBytes(const std::filesystem::path& root) {
  uint64_t mapped = 0;
  uint64_t resident = 0;
  uint64_t of_files = 0;
  if (!(std::ifstream(root / "proc/self/statm") >> mapped >> resident >> of_files))
    return UINT64_MAX;
  return BytesBeyond(resident, of_files) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
}

}  // namespace

// A small server in a large, shared group is charged nothing until that group is nearly full.
uint64_t ContainerAccount::ChargeAgainst(uint64_t process_limit) const {
  const uint64_t margin = BytesBeyond(limit_bytes, process_limit);
  const uint64_t kept_free = std::min(margin / 2, process_limit / 12);  // For bursts.
  return BytesBeyond(sum(), margin - kept_free);
}

// Of equal limits the outermost is reached first, because its group contains the others.
MemoryGroup FindMemoryGroup(const std::filesystem::path& root) {
  MemoryGroup lowest;
  std::filesystem::path own;
  for (const std::filesystem::path& folder : ControlGroupFolders(root, "memory")) {
    const uint64_t limit = LimitIn(folder).value_or(UINT64_MAX);
    if (limit < lowest.limit_bytes) lowest = {folder, limit};
    if (access((folder / "memory.stat").c_str(), R_OK) == 0) own = folder;
  }
  if (own.empty()) return lowest;

  // Only version 1 tells a group the limit of the ancestors that it cannot see.
  const auto inherited = StatField(MemoryStatIn(own), "hierarchical_memory_limit");
  if (inherited && *inherited < lowest.limit_bytes) lowest = {own, *inherited};
  // The kubelet lowers no limit below the memory in use, so the process has to shrink first.
  const uint64_t wanted = NumberIn(root / "etc/loomcache/pod/memory-limit").value_or(0);
  if (wanted != 0 && wanted < lowest.limit_bytes) lowest = {own, wanted, LimitIn(own).has_value()};
  return lowest;
}

ContainerAccount ReadContainerAccount(const std::filesystem::path& root, const MemoryGroup& group) {
  // Other threads allocate and free meanwhile, which must not look like another process.
  const uint64_t own_before = OwnAnonymousBytes(root);
  const std::string stat = MemoryStatIn(group.folder);
  const auto field = [&stat](std::string_view name) { return StatField(stat, name).value_or(0); };
  const uint64_t anonymous = field("anon") + field("total_rss");  // Each version has one of them.
  ContainerAccount account{
      .limit_bytes = group.limit_bytes,
      .awaits_page_cache = group.is_shrinking && anonymous < group.limit_bytes};
  if (BytesBeyond(anonymous, own_before) > group.limit_bytes / 256)
    account.other_process_bytes =
        BytesBeyond(anonymous, std::max(own_before, OwnAnonymousBytes(root)));

  if (StatField(stat, "anon")) {  // Version 2. Linux has the sum `kernel` from 5.18 on.
    account.socket_bytes = field("sock");
    account.file_bytes = field("shmem");
    account.kernel_bytes = std::max(BytesBeyond(field("kernel"), field("slab_reclaimable")),
                                    field("kernel_stack") + field("pagetables") + field("percpu") +
                                        field("slab_unreclaimable"));
    return account;
  }
  account.socket_bytes = NumberIn(group.folder / "memory.kmem.tcp.usage_in_bytes").value_or(0);
  account.file_bytes = field("total_shmem");
  // Version 1 includes the caches of names and inodes, which may fill all memory that is free.
  account.kernel_bytes = std::min(NumberIn(group.folder / "memory.kmem.usage_in_bytes").value_or(0),
                                  group.limit_bytes / 32);
  return account;
}

void DropPageCache(const std::filesystem::path& folder) {
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator
           entry(folder, std::filesystem::directory_options::skip_permission_denied, error),
       end;
       !error && entry != end; entry.increment(error)) {
    // Closing RocksDB's lock file, which is empty, would release the lock.
    std::error_code no_file;
    if (entry->file_size(no_file) == 0 || no_file) continue;
    const int descriptor = open(entry->path().c_str(), O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) continue;
    posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED);
    close(descriptor);
  }
}

}  // namespace server
