#include "server/cluster/memory/memory_level.h"

#include <doctest/doctest.h>

namespace server {

TEST_CASE("memory level: what is announced stays while it is about true, and is never too high") {
  uint64_t announced = 0;
  int changes = 0;
  for (uint64_t level = 1'000'000; level < 1'010'000; level += 100) {
    const uint64_t next = RoundedMemoryLevel(level, announced);
    changes += next != announced ? 1 : 0;
    announced = next;
    CHECK(announced <= level);
    CHECK(announced > level - level / 50);
  }
  CHECK(changes <= 2);
  CHECK(RoundedMemoryLevel(0, 0) == 1);
}

}  // namespace server
