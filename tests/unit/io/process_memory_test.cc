#include "server/platform/io/process_memory.h"

#include <doctest/doctest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

namespace server {
namespace {

TEST_CASE("process memory: huge pages keep the contents, and fill no hole") {
  constexpr size_t kBytes = 16 << 20;
  const auto page_bytes = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  void* const mapping =
      mmap(nullptr, kBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  REQUIRE(mapping != MAP_FAILED);
  const std::span bytes(static_cast<char*>(mapping), kBytes);
  std::ranges::fill(bytes, 'x');
  REQUIRE(madvise(&bytes[kBytes / 2], page_bytes, MADV_DONTNEED) == 0);

  MakeHugePages({});

  std::vector<unsigned char> pages(kBytes / page_bytes);
  REQUIRE(mincore(mapping, kBytes, pages.data()) == 0);
  CHECK((pages[pages.size() / 2] & 1) == 0);
  CHECK(std::cmp_equal(std::ranges::count(bytes, 'x'), kBytes - page_bytes));
  munmap(mapping, kBytes);
}

}  // namespace
}  // namespace server
