#include "server/platform/io/spare_memory.h"

#include <doctest/doctest.h>

#include <cstdlib>
#include <fstream>
#include <string>

namespace server {

TEST_CASE("spare memory: the lowest limit of a control group and its ancestors counts") {
  std::string name = std::filesystem::temp_directory_path() / "loomcache-test-XXXXXX";
  REQUIRE(mkdtemp(name.data()) != nullptr);
  const std::filesystem::path root = name;
  const auto write = [&root](const char* path, const char* text) {
    std::filesystem::create_directories((root / path).parent_path());
    std::ofstream(root / path) << text;
  };
  CHECK(ControlGroupBytesMax(root) == UINT64_MAX);

  write("proc/self/cgroup", "0::/system.slice/loomcache.service\n");
  write("sys/fs/cgroup/system.slice/loomcache.service/memory.max", "max\n");
  CHECK(ControlGroupBytesMax(root) == UINT64_MAX);
  write("sys/fs/cgroup/system.slice/memory.max", "2000\n");
  CHECK(ControlGroupBytesMax(root) == 2000);
  write("sys/fs/cgroup/system.slice/loomcache.service/memory.high", "1500\n");
  CHECK(ControlGroupBytesMax(root) == 1500);

  // A container of version 1 sees its own group at the top, and the host's name for it.
  write("proc/self/cgroup", "5:cpu,cpuacct:/docker/1\n4:memory:/docker/1\n");
  write("sys/fs/cgroup/memory/memory.limit_in_bytes", "3000\n");
  CHECK(ControlGroupBytesMax(root) == 3000);
  std::filesystem::remove_all(root);
}

}  // namespace server
