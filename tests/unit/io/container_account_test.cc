#include "server/platform/io/container_account.h"

#include <doctest/doctest.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <string>

namespace server {
namespace {

struct GroupFiles {
  GroupFiles() {
    std::string name = std::filesystem::temp_directory_path() / "loomcache-test-XXXXXX";
    REQUIRE(mkdtemp(name.data()) != nullptr);
    root = name;
  }
  ~GroupFiles() { std::filesystem::remove_all(root); }

  void Write(const char* path, const std::string& text) const {
    std::filesystem::create_directories((root / path).parent_path());
    std::ofstream(root / path) << text;
  }
  // The process has 10 anonymous pages.
  ContainerAccount Read() const {
    Write("proc/self/statm", "500 14 4 1 0 9 0\n");
    return ReadContainerAccount(root, FindMemoryGroup(root));
  }
  static std::string OwnBytesAnd(int64_t more) {
    return std::to_string(10 * sysconf(_SC_PAGESIZE) + more);
  }

  std::filesystem::path root;
};

}  // namespace

TEST_CASE_FIXTURE(GroupFiles, "container: the lowest limit of a group and its ancestors counts") {
  CHECK(FindMemoryGroup(root).limit_bytes == UINT64_MAX);

  Write("proc/self/cgroup", "0::/system.slice/loomcache.service\n");
  Write("sys/fs/cgroup/system.slice/loomcache.service/memory.max", "max\n");
  CHECK(FindMemoryGroup(root).limit_bytes == UINT64_MAX);
  Write("sys/fs/cgroup/system.slice/memory.max", "2000\n");
  CHECK(FindMemoryGroup(root).limit_bytes == 2000);
  Write("sys/fs/cgroup/system.slice/loomcache.service/memory.high", "1500\n");
  CHECK(FindMemoryGroup(root).limit_bytes == 1500);

  // A container of version 1 sees its own group at the top, and the host's name for it.
  Write("proc/self/cgroup", "5:cpu,cpuacct:/docker/1\n4:memory:/docker/1\n");
  Write("sys/fs/cgroup/memory/memory.limit_in_bytes", "3000\n");
  CHECK(FindMemoryGroup(root).limit_bytes == 3000);
}

TEST_CASE_FIXTURE(GroupFiles, "container: version 1 tells the limit of a hidden ancestor") {
  Write("sys/fs/cgroup/memory/memory.stat", "hierarchical_memory_limit 2000\ntotal_shmem 7\n");
  for (const char* own_limit : {"9223372036854771712\n", "3000\n"}) {
    for (const char* groups : {"4:memory:/ecs/task/1\n0::/\n", "4:memory:/\n"}) {
      Write("proc/self/cgroup", groups);
      Write("sys/fs/cgroup/memory/memory.limit_in_bytes", own_limit);
      CHECK(Read().limit_bytes == 2000);
      CHECK(Read().file_bytes == 7);
    }
  }
}

TEST_CASE_FIXTURE(GroupFiles, "container: the limit that Kubernetes wants counts if it is lower") {
  Write("proc/self/cgroup", "0::/\n");
  Write("sys/fs/cgroup/memory.max", "3000\n");
  Write("sys/fs/cgroup/memory.stat", "anon 2500\n");
  for (const char* wanted : {"3000", "4000", "0", ""}) {
    Write("etc/loomcache/pod/memory-limit", wanted);
    CHECK(Read().limit_bytes == 3000);
    CHECK(!Read().awaits_page_cache);
  }
  Write("etc/loomcache/pod/memory-limit", "2000");
  CHECK(Read().limit_bytes == 2000);
  CHECK(!Read().awaits_page_cache);
  Write("sys/fs/cgroup/memory.stat", "anon 1500\n");
  CHECK(Read().awaits_page_cache);

  // For a container without a limit, the file has that of the pod or of the machine.
  Write("sys/fs/cgroup/memory.max", "max\n");
  CHECK(Read().limit_bytes == 2000);
  CHECK(!Read().awaits_page_cache);
}

TEST_CASE_FIXTURE(GroupFiles, "container: version 2 counts all but the caches") {
  Write("proc/self/cgroup", "0::/pod/server\n");
  Write("sys/fs/cgroup/pod/memory.max", "3200000\n");
  Write("sys/fs/cgroup/pod/server/memory.max", "3200000\n");
  CHECK(Read().sum() == 0);
  const std::string stat =
      "inactive_anon 9\nanon " + OwnBytesAnd(50'000) +
      "\nfile 900000\nkernel_stack 1\nsec_pagetables 9\npagetables 2\npercpu 4\nsock 300\n"
      "shmem_thp 9\nshmem 4000\nslab_reclaimable 700\nslab_unreclaimable 8\n";
  Write("sys/fs/cgroup/pod/memory.stat", stat);
  CHECK(Read().socket_bytes == 300);
  CHECK(Read().file_bytes == 4000);
  CHECK(Read().other_process_bytes == 50'000);
  CHECK(Read().kernel_bytes == 15);
  Write("sys/fs/cgroup/pod/memory.stat", stat + "kernel 720\n");
  CHECK(Read().kernel_bytes == 20);
}

TEST_CASE_FIXTURE(GroupFiles, "container: the slab caches of version 1 cannot displace the keys") {
  Write("proc/self/cgroup", "4:memory:/docker/1\n");
  Write("sys/fs/cgroup/memory/memory.limit_in_bytes", "3200000\n");
  Write("sys/fs/cgroup/memory/memory.stat",
        "shmem 1\nactive_anon 9\ntotal_cache 900000\ntotal_rss " + OwnBytesAnd(0) +
            "\ntotal_shmem 4000\n");
  Write("sys/fs/cgroup/memory/memory.kmem.tcp.usage_in_bytes", "300\n");
  Write("sys/fs/cgroup/memory/memory.kmem.usage_in_bytes", "20\n");
  CHECK(Read().sum() == 4320);
  Write("sys/fs/cgroup/memory/memory.kmem.usage_in_bytes", "2000000\n");
  CHECK(Read().kernel_bytes == 100'000);
}

TEST_CASE("container: the process is charged only what does not fit beside its limit") {
  const ContainerAccount account{.limit_bytes = 1600, .other_process_bytes = 500};
  CHECK(account.ChargeAgainst(1000) == 0);
  CHECK(ContainerAccount{.limit_bytes = 1600, .other_process_bytes = 1500}.ChargeAgainst(80) == 0);
  CHECK(account.ChargeAgainst(1200) == 200);
  CHECK(account.ChargeAgainst(1560) == 480);
  CHECK(account.ChargeAgainst(2000) == 500);
  CHECK(ContainerAccount().ChargeAgainst(1000) == 0);
}

}  // namespace server
