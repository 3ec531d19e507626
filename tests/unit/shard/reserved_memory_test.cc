#include "server/shard/memory/reserved_memory.h"

#include <doctest/doctest.h>

#include <deque>

#include "server/shard/memory/process_budget.h"

namespace server {
namespace {

using base::Grant;
using base::MemoryUse;
using base::Reservation;

// A process at the target of its limit.
struct FullProcess {
  static constexpr uint64_t kUnit = 1 << 20;
  static constexpr uint64_t kLimit = 640 * kUnit;

  explicit FullProcess(bool is_cache) : evicts(is_cache) { Tick(); }

  // A cache evicts down to its budget.
  void Tick() {
    now_ms += 10;
    const ReservedMemory::Totals totals = memory.totals();
    const uint64_t allowed = keys.Update({.now_ms = now_ms,
                                          .limit = kLimit,
                                          .resident = data + other,
                                          .data = data,
                                          .temporary = totals.temporary + totals.awaited,
                                          .promised = totals.unwritten + totals.awaited});
    if (evicts) data = std::min(data, allowed);
    memory.Update({.now_ms = now_ms, .limit = kLimit, .evicts = evicts});
  }

  const bool evicts;
  uint64_t now_ms = 0;
  uint64_t data = 570 * kUnit;
  uint64_t other = 30 * kUnit;
  uint64_t unpurged = 0;
  ProcessBudget keys;
  ReservedMemory memory{[this](uint64_t limit, bool purges) {
                          if (purges) unpurged = 0;
                          return limit - std::min(limit, data + other + unpurged);
                        },
                        /*counts_addresses=*/false};
};

TEST_CASE("reserved memory: bytes count once, before and after they are written") {
  constexpr uint64_t kUnit = FullProcess::kUnit;
  FullProcess store(/*is_cache=*/false);
  store.unpurged = 30 * kUnit;
  Reservation first(store.memory, MemoryUse::kWork);
  Reservation second(store.memory, MemoryUse::kWork);
  REQUIRE(first.Grow(20 * kUnit));
  CHECK(second.GrowOrWait(11 * kUnit) == Grant::kLater);
  CHECK(second.GrowOrWait(31 * kUnit) == Grant::kNever);
  CHECK(second.GrowOrWait(SIZE_MAX) == Grant::kNever);

  store.other += 20 * kUnit;
  first.Settle();
  CHECK_FALSE(second.Grow(11 * kUnit));
  CHECK(second.Grow(10 * kUnit));
  CHECK(base::MayAllocate(store.memory, MemoryUse::kUpkeep, 10 * kUnit));

  store.other -= 20 * kUnit;
  first = {};
  second = {};
  CHECK(store.memory.totals().held == 0);
  CHECK(store.memory.totals().unwritten == 0);
  CHECK_FALSE(base::MayAllocate(store.memory, MemoryUse::kData, 11 * kUnit));
}

TEST_CASE("reserved memory: a store's keys may use what their transaction frees at its end") {
  constexpr uint64_t kUnit = FullProcess::kUnit;
  FullProcess store(/*is_cache=*/false);
  store.memory.Update({.limit = FullProcess::kLimit, .available_bytes = 2 * FullProcess::kLimit});
  Reservation queue(store.memory, MemoryUse::kRetry);
  REQUIRE(queue.Grow(60 * kUnit));
  store.other += 60 * kUnit;
  queue.Settle();
  CHECK(base::MayAllocate(store.memory, MemoryUse::kData, 10 * kUnit));
  CHECK_FALSE(base::MayAllocate(store.memory, MemoryUse::kData, 11 * kUnit));

  REQUIRE(queue.Grow(15 * kUnit));
  CHECK(base::MayAllocate(store.memory, MemoryUse::kData, 5 * kUnit));
  CHECK_FALSE(base::MayAllocate(store.memory, MemoryUse::kData, 6 * kUnit));
}

TEST_CASE("reserved memory: a small request waits as long as many others are being read") {
  constexpr uint64_t kUnit = FullProcess::kUnit;
  FullProcess store(/*is_cache=*/false);
  Reservation others(store.memory, MemoryUse::kWrite);
  REQUIRE(others.Grow(20 * kUnit));
  store.other += 40 * kUnit;  // The first reads of a crowd.
  store.Tick();
  Reservation request(store.memory, MemoryUse::kWrite);
  CHECK(request.GrowOrWait(kUnit) == Grant::kLater);
  CHECK(request.GrowOrWait(11 * kUnit) == Grant::kNever);
  others = {};
  CHECK(request.GrowOrWait(kUnit) == Grant::kNever);
}

TEST_CASE("reserved memory: requests whose first bytes have filled a store take turns") {
  constexpr uint64_t kUnit = FullProcess::kUnit;
  FullProcess store(/*is_cache=*/false);
  store.other += 50 * kUnit;
  store.memory.Update({.limit = FullProcess::kLimit, .available_bytes = 2 * FullProcess::kLimit});
  Reservation first(store.memory, MemoryUse::kWrite);
  Reservation second(store.memory, MemoryUse::kWrite);
  CHECK(first.GrowOrWait(11 * kUnit) == Grant::kNever);
  CHECK(first.GrowOrWait(3 * kUnit) == Grant::kYes);
  CHECK(second.GrowOrWait(3 * kUnit) == Grant::kLater);
  first = {};
  CHECK(second.GrowOrWait(3 * kUnit) == Grant::kYes);

  second.ShrinkTo(0);
  store.other += 28 * kUnit;
  CHECK(second.GrowOrWait(3 * kUnit) == Grant::kNever);
}

TEST_CASE("reserved memory: a replica may pass the limit, but not the container's") {
  constexpr uint64_t kUnit = FullProcess::kUnit;
  FullProcess store(/*is_cache=*/false);
  store.other += 50 * kUnit;
  store.memory.Update({.limit = FullProcess::kLimit, .available_bytes = 704 * kUnit});
  CHECK(store.memory.SpareForReplicas() == 32 * kUnit);
  CHECK(base::MayAllocate(store.memory, MemoryUse::kReplica, 32 * kUnit));
  CHECK_FALSE(base::MayAllocate(store.memory, MemoryUse::kReplica, 33 * kUnit));
  CHECK(store.memory.totals().refusals == 0);
  CHECK_FALSE(base::MayAllocate(store.memory, MemoryUse::kUpkeep, kUnit));
}

TEST_CASE("reserved memory: endless work evicts a tenth of the limit at most") {
  FullProcess cache(/*is_cache=*/true);
  const uint64_t data = cache.data;
  std::deque<Reservation> replies;
  for (int tick = 0; tick < 500; ++tick, cache.Tick()) {
    Reservation& reply = replies.emplace_back(cache.memory, MemoryUse::kWork);
    if (reply.GrowOrWait(FullProcess::kUnit) != Grant::kYes) continue;
    cache.other += FullProcess::kUnit;
    reply.Settle();
    REQUIRE(cache.data + cache.other <= FullProcess::kLimit);
    if (tick < 20) REQUIRE(cache.data == data);
  }
  CHECK(cache.memory.totals().held == FullProcess::kLimit / 8);
  CHECK(data - cache.data <= FullProcess::kLimit / 10);
}

TEST_CASE("reserved memory: a cache evicts for a large write that waits, and for no hopeless one") {
  FullProcess cache(/*is_cache=*/true);
  const uint64_t data = cache.data;
  Reservation write(cache.memory, MemoryUse::kWrite);
  CHECK(write.GrowOrWait(FullProcess::kLimit / 2 + 1) == Grant::kNever);
  CHECK_FALSE(write.Grow(FullProcess::kLimit / 4));
  cache.Tick();
  CHECK(cache.data == data);

  CHECK(write.GrowOrWait(FullProcess::kLimit / 4) == Grant::kLater);
  cache.Tick();
  CHECK(write.GrowOrWait(FullProcess::kLimit / 4) == Grant::kYes);
  cache.Tick();
  CHECK(data - cache.data < FullProcess::kLimit / 4);
}

TEST_CASE("reserved memory: a cache evicts ahead for work that keeps growing") {
  FullProcess cache(/*is_cache=*/true);
  Reservation work(cache.memory, MemoryUse::kWork);
  int ticks = 0;
  while (work.bytes() < FullProcess::kLimit / 10) {
    if (work.GrowOrWait(FullProcess::kLimit / 4096) == Grant::kYes) continue;
    cache.Tick();
    REQUIRE(++ticks < 4);
  }
}

TEST_CASE("reserved memory: each run of refused work gets more room, up to a bound") {
  FullProcess cache(/*is_cache=*/true);
  CHECK(cache.memory.PlanRetry(FullProcess::kLimit * 3 / 4, /*kept_bytes=*/0) == 0);
  size_t room = 0;
  int runs = 0;
  while (const size_t wanted = cache.memory.PlanRetry(FullProcess::kUnit, /*kept_bytes=*/0)) {
    REQUIRE(wanted > room);
    room = wanted;
    ++runs;
    cache.Tick();
    REQUIRE(cache.memory.AwaitRoom(wanted) == Grant::kYes);
  }
  CHECK(room >= FullProcess::kLimit * 7 / 16);
  CHECK(runs < 8);

  FullProcess store(/*is_cache=*/false);
  CHECK(store.memory.PlanRetry(FullProcess::kUnit, /*kept_bytes=*/0) == 0);
}

TEST_CASE("reserved memory: the values that a run has loaded can make room for the next") {
  constexpr uint64_t kUnit = FullProcess::kUnit;
  FullProcess cache(/*is_cache=*/true);
  cache.memory.Update(
      {.limit = FullProcess::kLimit, .evicts = true, .freeable_bytes = 100 * kUnit});
  CHECK(cache.memory.PlanRetry(40 * kUnit, /*kept_bytes=*/100 * kUnit) != 0);
}

TEST_CASE("reserved memory: what an undone run has freed counts for the next") {
  constexpr uint64_t kUnit = FullProcess::kUnit;
  FullProcess cache(/*is_cache=*/true);
  cache.memory.Update(
      {.limit = FullProcess::kLimit, .evicts = true, .freeable_bytes = 100 * kUnit});
  REQUIRE_FALSE(Reservation(cache.memory, MemoryUse::kWork).Grow(60 * kUnit));
  cache.data -= 200 * kUnit;
  CHECK(cache.memory.PlanRetry(260 * kUnit, /*kept_bytes=*/0) != 0);
}

TEST_CASE("reserved memory: no request waits for keys that cannot be evicted") {
  FullProcess process(/*is_cache=*/false);
  for (int tick = 0; tick < 300; ++tick) process.Tick();
  CHECK_FALSE(process.keys.is_eviction_stuck());
  process.other += FullProcess::kUnit;
  for (int tick = 0; tick < 300; ++tick) process.Tick();
  CHECK(process.keys.is_eviction_stuck());
  --process.data;
  process.Tick();
  CHECK_FALSE(process.keys.is_eviction_stuck());
}

}  // namespace
}  // namespace server
