#include "server/platform/io/disk_queue.h"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <unistd.h>

#include <random>
#include <string>
#include <vector>

#include "tests/harness/skip.h"

namespace server {
namespace {

struct DirectReads {
  DirectReads() {
    std::mt19937_64 random(1);
    for (char& byte : contents) byte = static_cast<char>(random());
    std::string path = "disk-queue-XXXXXX";  // A temporary folder may be in memory.
    const int written = mkstemp(path.data());
    REQUIRE(write(written, contents.data(), contents.size()) == std::ssize(contents));
    REQUIRE(fsync(written) == 0);
    close(written);
    descriptor = open(path.c_str(), O_RDONLY | O_DIRECT);
    unlink(path.c_str());
    if (auto opened = DiskQueue::Open(loop, [] {})) queue = std::move(*opened);
  }
  ~DirectReads() { close(descriptor); }

  std::vector<std::string> Read(std::vector<DiskQueue::Read> reads) {
    std::vector<std::string> results(reads.size());
    size_t missing = reads.size();
    for (size_t i = 0; i < reads.size(); ++i) {
      reads[i].done = [&, i](std::string_view bytes) {
        results[i] = bytes;
        --missing;
      };
      queue->Add(std::move(reads[i]));
    }
    queue->Submit();
    while (missing != 0) uv_run(loop.raw(), UV_RUN_ONCE);
    return results;
  }
  DiskQueue::Read At(uint64_t offset, size_t size) const {
    return {descriptor, /*alignment=*/4096, offset, size, nullptr};
  }

  std::string contents = std::string(100'000, '\0');
  int descriptor = -1;
  EventLoop loop;
  std::unique_ptr<DiskQueue> queue;
};

TEST_CASE("disk queue: more reads than slots get their bytes, and a failed one gets none") {
  DirectReads file;
  if (!file.queue || file.Read({file.At(0, 1)})[0].empty())
    return tests::ReportSkip("this file system has no asynchronous reads");
  std::vector<DiskQueue::Read> reads;
  for (size_t i = 0; i < 400; ++i)
    reads.push_back(file.At(i * 251, DiskQueue::kReadBytesMax - i));  // Some reach past the end.
  const std::vector<std::string> results = file.Read(reads);
  for (size_t i = 0; i < reads.size(); ++i) {
    CAPTURE(i);
    const bool is_right =
        results[i] == std::string_view(file.contents)
                          .substr(std::min(reads[i].offset, file.contents.size()), reads[i].size);
    CHECK(is_right);
  }

  DiskQueue::Read closed = file.At(0, 10);
  closed.descriptor = -1;
  CHECK(file.Read({file.At(0, 10), closed}) ==
        std::vector<std::string>{file.contents.substr(0, 10), ""});
}

}  // namespace
}  // namespace server
