// Checkpoints on a file system without hard links. The function below overrides the C library's,
// for RocksDB too.
#include <doctest/doctest.h>
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <memory>
#include <string>

#include "storage/checkpoint/checkpoint_store.h"

namespace {

int link_error = 0;  // 0: links succeed. Global because of C linkage.

}  // namespace

extern "C" int link(const char* from, const char* to) noexcept {
  if (link_error == 0) return linkat(AT_FDCWD, from, AT_FDCWD, to, 0);
  errno = link_error;
  return -1;
}

TEST_CASE("checkpoint store: needs no hard links") {
  const std::string directory =
      std::filesystem::temp_directory_path() / ("loom-links-" + std::to_string(getpid()));
  for (const int error : {0, EPERM, EOPNOTSUPP, ENOSYS}) {  // Linux's exFAT, Azure Files, FUSE.
    CAPTURE(error);
    link_error = error;
    auto store = storage::CheckpointStore::Open(directory);
    REQUIRE(store);
    for (const auto kind :
         {storage::CheckpointStore::Kind::kFull, storage::CheckpointStore::Kind::kIncremental}) {
      auto writer = (*store)->NewWriter(7, kind);
      REQUIRE(writer);
      REQUIRE((*writer)->Put({.hash = 1, .database = 0, .key = "key", .value = "value"}));
      REQUIRE((*writer)->Finish({}));
      REQUIRE((*writer)->Ingest());
    }
    CHECK(std::filesystem::is_empty(directory + "/staging"));
    auto reader = (*store)->NewReader(7);
    REQUIRE(reader);
    const auto row = (*reader)->Next();
    REQUIRE(row);
    REQUIRE(*row);
    CHECK((*row)->value == "value");
    reader->reset();
    store->reset();
    std::filesystem::remove_all(directory);
  }
  link_error = 0;
}
