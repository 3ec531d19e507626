#include "server/platform/io/control_group.h"

#include <doctest/doctest.h>

#include <fstream>

#include "tests/unit/storage/temporary_directory.h"

namespace server {

TEST_CASE("control group: the lowest CPU limit of a group and its ancestors counts") {
  const TemporaryDirectory folder;
  const std::filesystem::path root = folder.path();
  const auto write = [&root](const char* path, const char* text) {
    std::filesystem::create_directories((root / path).parent_path());
    std::ofstream(root / path) << text;
  };
  CHECK(!ControlGroupCoresMax(root));

  write("proc/self/cgroup", "0::/pod/container\n");
  write("sys/fs/cgroup/pod/container/cpu.max", "max 100000\n");
  CHECK(!ControlGroupCoresMax(root));
  write("sys/fs/cgroup/pod/cpu.max", "350000 100000\n");
  CHECK(ControlGroupCoresMax(root) == 3.5);
  write("sys/fs/cgroup/pod/container/cpu.max", "50000 100000\n");
  CHECK(ControlGroupCoresMax(root) == 0.5);

  write("proc/self/cgroup", "6:cpuset:/other\n5:cpu,cpuacct:/docker/1\n");
  write("sys/fs/cgroup/cpu/other/cpu.max", "100000 100000\n");
  write("sys/fs/cgroup/cpu/cpu.cfs_period_us", "50000\n");
  write("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n");
  CHECK(!ControlGroupCoresMax(root));
  write("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "200000\n");
  CHECK(ControlGroupCoresMax(root) == 4);
}

}  // namespace server
