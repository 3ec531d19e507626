#include "server/platform/io/handle.h"

#include <doctest/doctest.h>

namespace server {
namespace {

TEST_CASE("buffers: a size above 4 GiB is kept") {
  const char byte = 0;
  const std::string_view large(&byte, (size_t{5} << 30) + 1);  // Its bytes are never read.
  CHECK(BufferOf(large).len == (size_t{5} << 30) + 1);
}

}  // namespace
}  // namespace server
