#include "server/cluster/memory_level.h"

#include <doctest/doctest.h>

#include <vector>

namespace server {

using Partitions = std::vector<PartitionMemory>;

TEST_CASE("memory level: a partition alone may have all") {
  CHECK(MemoryLevel(Partitions{{0, 0}}, 100) == 100);
  CHECK(MemoryLevel(Partitions{{60, 0}}, 100) == 100);
  CHECK(MemoryLevel(Partitions{{130, 0}}, 100) == 100);
}

TEST_CASE("memory level: what small partitions do not need is for the large ones") {
  CHECK(MemoryLevel(Partitions{{10, 0}, {500, 0}}, 100) == 90);
  CHECK(MemoryLevel(Partitions{{200, 0}, {500, 0}}, 100) == 50);
}

TEST_CASE("memory level: while there is space all may grow by the same") {
  CHECK(MemoryLevel(Partitions{{10, 0}, {50, 0}}, 100) == 50 + 20);
}

TEST_CASE("memory level: what cannot be evicted leaves less for the others, or nothing") {
  CHECK(MemoryLevel(Partitions{{80, 80}, {50, 0}}, 100) == 20);
  CHECK(MemoryLevel(Partitions{{80, 80}, {50, 50}}, 100) == 0);
}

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
