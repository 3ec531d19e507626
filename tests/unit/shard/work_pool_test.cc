#include "server/shard/memory/work_pool.h"

#include <doctest/doctest.h>

#include <deque>

#include "server/shard/memory/key_budget.h"

namespace server {
namespace {

using base::Grant;
using base::MemoryUse;
using base::Reservation;

constexpr uint64_t kUnit = 1 << 20;

enum class Kind { kStore, kCache, kTieredStore };

// A full process: 400 MB of keys, a program of 32 MB, and a pool of 80 MB with 75 MB for clients.
struct FullProcess {
  explicit FullProcess(Kind of_kind) : kind(of_kind) { Tick(); }

  void Tick() {
    now_ms += 10;
    const WorkPool::Totals totals = pool.totals();
    const uint64_t written = totals.held - totals.unwritten;
    keys.Update({.now_ms = now_ms,
                 .parts = parts,
                 .resident = data + 32 * kUnit + work,
                 .data = data,
                 .buffers = work,
                 .reserved = totals.work,
                 .unwritten = totals.unwritten,
                 .evicted_bytes = pool.awaited().evicted_bytes,
                 .dropped_bytes = pool.awaited().dropped_bytes});
    if (kind == Kind::kCache) data = std::min(data, keys.bytes());
    if (kind == Kind::kTieredStore) data = std::min(data, keys.resident_bytes());
    pool.Update({.now_ms = now_ms,
                 .parts = parts,
                 .available_bytes = 576 * kUnit,
                 .contents = {.program_bytes = keys.program_bytes(),
                              .key_part_bytes = keys.part_bytes(),
                              .data_bytes = data,
                              .droppable_bytes = kind == Kind::kTieredStore ? data - 50 * kUnit : 0,
                              .unreserved_bytes = Excess(work, written),
                              .evicts = kind == Kind::kCache,
                              .is_rebuilding = is_rebuilding}});
  }

  Reservation Hold(MemoryUse use, uint64_t bytes) {
    Reservation reservation(pool, use);
    REQUIRE(reservation.Grow(bytes));
    return reservation;
  }

  const Kind kind;
  const MemoryParts parts = MemoryParts::Of(512 * kUnit, 0);
  uint64_t now_ms = 0;
  uint64_t data = 400 * kUnit;
  uint64_t work = 0;  // What is resident of it.
  uint64_t unpurged = 0;
  bool is_rebuilding = false;
  KeyBudget keys;
  WorkPool pool{[this](uint64_t limit, bool purges) {
                  if (purges) unpurged = 0;
                  return Excess(limit, data + 32 * kUnit + work + unpurged);
                },
                /*counts_addresses=*/false};
};

TEST_CASE("work pool: bytes count once, before and after they are written") {
  FullProcess store(Kind::kStore);
  store.unpurged = 70 * kUnit;
  Reservation first = store.Hold(MemoryUse::kWork, 50 * kUnit);
  Reservation second(store.pool, MemoryUse::kWork);
  CHECK(second.GrowOrWait(26 * kUnit) == Grant::kLater);
  CHECK(second.GrowOrWait(76 * kUnit) == Grant::kNever);
  CHECK(second.GrowOrWait(SIZE_MAX) == Grant::kNever);

  store.work = 50 * kUnit;
  first.Settle();
  CHECK_FALSE(second.Grow(26 * kUnit));
  CHECK(second.Grow(25 * kUnit));

  first = {};
  second = {};
  CHECK(store.pool.totals().held == 0);
  CHECK(store.pool.totals().unwritten == 0);
}

TEST_CASE("work pool: clients cannot take the memory for upkeep and for applying the log") {
  FullProcess store(Kind::kStore);
  const Reservation all = store.Hold(MemoryUse::kWork, 75 * kUnit);
  CHECK_FALSE(base::MayAllocate(store.pool, MemoryUse::kWork, kUnit));
  CHECK(base::MayAllocate(store.pool, MemoryUse::kUpkeep, 5 * kUnit));
  CHECK_FALSE(base::MayAllocate(store.pool, MemoryUse::kUpkeep, 6 * kUnit));
  // A replica may pass the limit, but not come close to the container's.
  CHECK(store.pool.SpareForReplicas() == 51 * kUnit);
  CHECK(base::MayAllocate(store.pool, MemoryUse::kReplica, 51 * kUnit));
  CHECK_FALSE(base::MayAllocate(store.pool, MemoryUse::kReplica, 52 * kUnit));
}

TEST_CASE("work pool: endless work evicts nothing") {
  FullProcess cache(Kind::kCache);
  std::deque<Reservation> held;
  for (int tick = 0; tick < 500; ++tick, cache.Tick()) {
    const MemoryUse use = tick % 2 == 0 ? MemoryUse::kWork : MemoryUse::kRequest;
    if (held.emplace_back(cache.pool, use).GrowOrWait(kUnit) != Grant::kYes) continue;
    cache.work += kUnit;
    held.back().Settle();
  }
  CHECK(cache.pool.totals().held == 75 * kUnit);
  CHECK(cache.data == 400 * kUnit);
}

TEST_CASE("work pool: work that exceeds the pool of a full cache is refused at once") {
  FullProcess cache(Kind::kCache);
  for (const MemoryUse use : {MemoryUse::kWork, MemoryUse::kRequest})
    CHECK(cache.pool.AwaitRoom(use, 76 * kUnit) == Grant::kNever);
  CHECK(cache.pool.PlanRetry({.needed_bytes = 76 * kUnit}) == 0);
  cache.Tick();
  CHECK(cache.data == 400 * kUnit);
}

TEST_CASE("work pool: one request may borrow all that the keys do not use, and a crowd half") {
  FullProcess store(Kind::kStore);
  store.data = 200 * kUnit;
  store.Tick();
  CHECK(base::MayAllocate(store.pool, MemoryUse::kRequest, 275 * kUnit));
  std::deque<Reservation> crowd;
  while (crowd.emplace_back(store.pool, MemoryUse::kRequest).Grow(kUnit)) {
  }
  CHECK(store.pool.totals().held == 175 * kUnit);
}

TEST_CASE("work pool: a crowd borrows only half, also while its copies are yet to be made") {
  FullProcess cache(Kind::kCache);
  cache.data = 380 * kUnit;
  cache.Tick();
  std::deque<Reservation> crowd;
  while (crowd.emplace_back(cache.pool, MemoryUse::kRequest).Grow(kUnit)) {
    crowd.back().Settle();
    cache.Tick();
  }
  cache.work = cache.pool.totals().held + cache.parts.upkeep();
  cache.Tick();
  CHECK(cache.keys.bytes() >= 390 * kUnit);
}

TEST_CASE("work pool: a crowd's requests and buffers borrow only half together") {
  FullProcess cache(Kind::kCache);
  cache.data = 380 * kUnit;
  cache.Tick();
  std::deque<Reservation> crowd;
  while (crowd.emplace_back(cache.pool, MemoryUse::kRequest).Grow(3 * kUnit) &&
         crowd.emplace_back(cache.pool, MemoryUse::kWork).Grow(kUnit)) {
  }
  CHECK(cache.pool.totals().held == 84 * kUnit);
}

TEST_CASE("work pool: a crowd does not borrow the room of keys that a snapshot will bring back") {
  FullProcess process(Kind::kCache);
  process.data = 0;
  process.is_rebuilding = true;
  process.Tick();
  const Reservation first = process.Hold(MemoryUse::kRequest, 40 * kUnit);
  const Reservation second = process.Hold(MemoryUse::kRequest, 30 * kUnit);
  CHECK(Reservation(process.pool, MemoryUse::kRequest).GrowOrWait(10 * kUnit) == Grant::kLater);
  process.Tick();
  CHECK(process.keys.bytes() == 400 * kUnit);
}

TEST_CASE("work pool: new requests queue behind the work that has waited longest") {
  FullProcess store(Kind::kStore);
  Reservation running = store.Hold(MemoryUse::kRequest, 30 * kUnit);
  Reservation large(store.pool, MemoryUse::kRequest);
  Reservation small(store.pool, MemoryUse::kRequest);
  CHECK_FALSE(store.pool.state().is_awaited);
  REQUIRE(large.GrowOrWait(60 * kUnit) == Grant::kLater);
  CHECK(store.pool.state().is_awaited);
  CHECK(small.GrowOrWait(20 * kUnit) == Grant::kLater);
  CHECK(running.GrowOrWait(kUnit) == Grant::kYes);
  CHECK(store.pool.AwaitRoom(MemoryUse::kWork, kUnit) == Grant::kYes);

  running = {};
  CHECK(small.GrowOrWait(20 * kUnit) == Grant::kLater);
  CHECK(large.GrowOrWait(60 * kUnit) == Grant::kYes);
  large = {};
  CHECK(small.GrowOrWait(20 * kUnit) == Grant::kYes);
}

TEST_CASE("work pool: the room of an admitted script goes to work, and not to the next request") {
  FullProcess store(Kind::kStore);
  Reservation script = store.Hold(MemoryUse::kRequest, 48 * kUnit);
  store.work = 16 * kUnit;
  script.Settle();
  CHECK(base::MayAllocate(store.pool, MemoryUse::kWork, 48 * kUnit));
  CHECK(store.pool.AwaitRoom(MemoryUse::kRequest, 48 * kUnit) == Grant::kLater);
}

TEST_CASE("work pool: work that has stopped waiting holds up nobody") {
  FullProcess store(Kind::kStore);
  const Reservation running = store.Hold(MemoryUse::kRequest, 30 * kUnit);
  REQUIRE(store.pool.AwaitRoom(MemoryUse::kRequest, 60 * kUnit) == Grant::kLater);
  for (int tick = 0; tick < 50; ++tick) store.Tick();
  CHECK_FALSE(store.pool.state().is_awaited);
  CHECK(store.pool.AwaitRoom(MemoryUse::kRequest, 20 * kUnit) == Grant::kYes);
}

TEST_CASE("work pool: requests whose first bytes have filled the pool take turns") {
  FullProcess store(Kind::kStore);
  store.work = 80 * kUnit;
  store.Tick();
  Reservation first(store.pool, MemoryUse::kRequest);
  Reservation second(store.pool, MemoryUse::kRequest);
  CHECK(first.GrowOrWait(3 * kUnit) == Grant::kYes);
  CHECK(second.GrowOrWait(3 * kUnit) == Grant::kLater);
  first = {};
  CHECK(second.GrowOrWait(3 * kUnit) == Grant::kYes);

  second.ShrinkTo(0);
  store.work += 14 * kUnit;
  CHECK(second.GrowOrWait(3 * kUnit) == Grant::kLater);
}

TEST_CASE("work pool: a store's keys do not take the pool") {
  FullProcess store(Kind::kStore);
  CHECK(store.pool.AwaitRoom(MemoryUse::kData, 21 * kUnit) == Grant::kNever);
  CHECK(store.pool.PlanRetry({.needed_bytes = 21 * kUnit, .stored_bytes = 21 * kUnit}) == 0);
  store.data -= 10 * kUnit;
  store.work = 40 * kUnit;  // The copies of a checkpoint.
  store.Tick();
  CHECK(base::MayAllocate(store.pool, MemoryUse::kData, 30 * kUnit));
}

TEST_CASE("work pool: a store with more keys than their part still has room for work") {
  FullProcess store(Kind::kStore);
  store.data += 30 * kUnit;
  store.Tick();
  CHECK(base::MayAllocate(store.pool, MemoryUse::kWork, 75 * kUnit));
  CHECK_FALSE(base::MayAllocate(store.pool, MemoryUse::kData, kUnit));
  store.data += 40 * kUnit;
  store.Tick();
  CHECK_FALSE(base::MayAllocate(store.pool, MemoryUse::kWork, 41 * kUnit));
}

TEST_CASE("work pool: a refused write evicts what it stores, and a hopeless one nothing") {
  FullProcess cache(Kind::kCache);
  CHECK(cache.pool.PlanRetry({.needed_bytes = 300 * kUnit, .stored_bytes = 300 * kUnit}) == 0);
  CHECK(cache.pool.PlanRetry({.needed_bytes = 200 * kUnit, .stored_bytes = 100 * kUnit}) == 0);
  cache.Tick();
  CHECK(cache.data == 400 * kUnit);

  const size_t wanted =
      cache.pool.PlanRetry({.needed_bytes = 150 * kUnit, .stored_bytes = 100 * kUnit});
  REQUIRE(wanted == 150 * kUnit);
  CHECK(cache.pool.AwaitRoom(MemoryUse::kWork, wanted) == Grant::kLater);
  cache.Tick();
  CHECK(cache.pool.AwaitRoom(MemoryUse::kWork, wanted) == Grant::kYes);
  cache.Tick();
  CHECK(cache.data == 300 * kUnit);
  CHECK(cache.keys.bytes() == 400 * kUnit);
}

TEST_CASE("work pool: a checkpoint's long record evicts only what exceeds the pool") {
  FullProcess cache(Kind::kCache);
  Reservation record(cache.pool, MemoryUse::kUpkeep);
  CHECK(record.GrowOrWait(257 * kUnit) == Grant::kNever);
  CHECK(record.GrowOrWait(100 * kUnit) == Grant::kLater);
  cache.Tick();
  CHECK(record.GrowOrWait(100 * kUnit) == Grant::kYes);
  cache.Tick();
  CHECK(cache.data == 370 * kUnit);
}

TEST_CASE("work pool: a script waits for other work, and is refused once it has had the pool") {
  FullProcess cache(Kind::kCache);
  Reservation other = cache.Hold(MemoryUse::kWork, 65 * kUnit);
  CHECK(cache.pool.PlanRetry({.needed_bytes = kUnit}) == 20 * kUnit);
  other.ShrinkTo(25 * kUnit);
  CHECK(cache.pool.PlanRetry({.needed_bytes = kUnit}) == 70 * kUnit);
  other = {};
  CHECK(cache.pool.PlanRetry({.needed_bytes = kUnit, .rival_bytes = 65 * kUnit}) == 20 * kUnit);
  CHECK(cache.pool.PlanRetry({.needed_bytes = kUnit}) == 0);
}

TEST_CASE("work pool: work may have the memory of values that are on disk") {
  FullProcess store(Kind::kTieredStore);
  const size_t wanted = store.pool.PlanRetry({.needed_bytes = kUnit});
  REQUIRE(wanted == 150 * kUnit);
  store.Tick();
  CHECK(store.pool.AwaitRoom(MemoryUse::kWork, wanted) == Grant::kYes);
  CHECK(store.pool.AwaitRoom(MemoryUse::kWork, 426 * kUnit) == Grant::kNever);

  // The values that a run has loaded were part of its room.
  store.data += 150 * kUnit;
  CHECK(store.pool.PlanRetry({.needed_bytes = kUnit, .kept_bytes = 150 * kUnit}) == 310 * kUnit);
}

}  // namespace
}  // namespace server
