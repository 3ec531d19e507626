#include "server/client/run_queue.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>

namespace server {

TEST_CASE("run queue: greedy sessions get equal time, and a light one overtakes them") {
  constexpr uint64_t kGreedy = 300;
  RunQueue queue;
  std::array<int64_t, kGreedy> virtual_ns{};
  std::array<int64_t, kGreedy> used_ns{};
  int64_t light_ns = 0;
  for (uint64_t id = 0; id < kGreedy; ++id) queue.Push(id, virtual_ns[id]);
  for (int slice = 1; slice < 30'000; ++slice) {
    const uint64_t id = queue.Pop();
    const int64_t ns = RunQueue::kSliceNs * static_cast<int64_t>(1 + id % 3);
    used_ns[id] += ns;
    queue.Charge(ns, virtual_ns[id]);
    queue.Push(id, virtual_ns[id]);
    if (slice < 1000 || slice % 8 != 0) continue;
    queue.Push(kGreedy, light_ns);
    REQUIRE(queue.Pop() == kGreedy);
    queue.Charge(2000, light_ns);
  }
  CHECK(std::ranges::max(used_ns) - std::ranges::min(used_ns) <= 4 * RunQueue::kSliceNs);
  queue.BeginIteration();
  CHECK(queue.free_ns() == 0);
}

TEST_CASE("run queue: a stream of new sessions does not starve an old one") {
  RunQueue queue;
  int64_t old_ns = 0;
  queue.Charge(5'000'000'000, old_ns);
  queue.Push(0, old_ns);
  for (uint64_t id = 1;; ++id) {
    REQUIRE(id < 100);
    int64_t new_ns = 0;
    queue.Push(id, new_ns);
    if (queue.Pop() == 0) break;
    queue.Charge(RunQueue::kSliceNs, new_ns);
  }
}

}  // namespace server
