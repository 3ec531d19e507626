#include "server/cluster/memory/memory_level.h"

#include <doctest/doctest.h>

#include <utility>
#include <vector>

namespace server {

namespace {

// Each pair is a partition's size, and the part of it that cannot be evicted.
uint64_t LevelOf(const std::vector<std::pair<uint64_t, uint64_t>>& partitions, uint64_t budget) {
  MemoryShares memory{budget, {}};
  for (const auto& [bytes, fixed] : partitions)
    memory.replicas.push_back({.bytes = bytes, .layers = {{{0, bytes - fixed}}}});
  return MemoryLevel(memory);
}

}  // namespace

TEST_CASE("memory level: a partition alone may have all") {
  CHECK(LevelOf({{0, 0}}, 100) == 100);
  CHECK(LevelOf({{60, 0}}, 100) == 100);
  CHECK(LevelOf({{130, 0}}, 100) == 100);
}

TEST_CASE("memory level: what small partitions do not need is for the large ones") {
  CHECK(LevelOf({{10, 0}, {500, 0}}, 100) == 90);
  CHECK(LevelOf({{200, 0}, {500, 0}}, 100) == 50);
}

TEST_CASE("memory level: while there is space all may grow by the same") {
  CHECK(LevelOf({{10, 0}, {50, 0}}, 100) == 50 + 20);
}

TEST_CASE("memory level: what cannot be evicted leaves less for the others, or nothing") {
  CHECK(LevelOf({{80, 80}, {50, 0}}, 100) == 20);
  CHECK(LevelOf({{80, 80}, {50, 50}}, 100) == 0);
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
