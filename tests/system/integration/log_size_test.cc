// The disk usage of a cluster's logs.
#include <doctest/doctest.h>

#include <filesystem>
#include <string>

#include "tests/system/integration/living_cluster.h"

using integration::LivingCluster;
using integration::WaitFor;

namespace {

uint64_t BytesIn(const std::string& directory) {
  uint64_t bytes = 0;
  std::error_code error;  // Files may be deleted during the scan.
  for (std::filesystem::recursive_directory_iterator file(directory, error), end; file != end;
       file.increment(error)) {
    if (file->is_regular_file(error)) bytes += file->file_size(error);
  }
  return bytes;
}

}  // namespace

TEST_CASE("disk: partitions that are hardly written to do not keep what others have written") {
  LivingCluster cluster({.arguments = {"--appendonly", "yes", "--wal-segment-size", "1mb",
                                       "--checkpoint-wal-size", "1mb"}});
  const std::string value(100'000, 'x');
  for (int i = 0; i < 600; ++i) REQUIRE(cluster.Call({"SET", "key", value}) == "OK");
  for (size_t i = 0; i < cluster.size(); ++i) {
    CAPTURE(i);
    CHECK(WaitFor([&] { return BytesIn(cluster.folder(i) + "/wal") < 25'000'000; }));
  }
}
