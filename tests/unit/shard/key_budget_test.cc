#include "server/shard/memory/key_budget.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <utility>

#include "server/shard/memory/data_budget.h"
#include "server/shard/memory/defrag_schedule.h"

namespace server {
namespace {

constexpr uint64_t kMb = 1 << 20;

// A full cache. Eviction turns data into holes, and defragmentation frees `closes` in each tick.
struct ModelProcess {
  ModelProcess() { Run(1000); }

  void Run(int ticks) {
    for (int i = 0; i < ticks; ++i) {
      sample.now_ms += 10;
      sample.resident = sample.data + sample.holes + sample.buffers + other;
      budget.Update(sample);
      if (sample.data > budget.bytes()) {
        (sample.is_in_transit ? other : sample.holes) += sample.data - budget.bytes();
        sample.data = budget.bytes();
      }
      sample.holes -= std::min(sample.holes, closes);
    }
  }

  KeyBudget budget;
  KeyBudget::Sample sample = {.parts = MemoryParts::Of(512 * kMb, 0), .data = 400 * kMb};
  uint64_t other = 32 * kMb;
  uint64_t closes = kMb;
};

TEST_CASE("memory parts: the pool is a sixth of a small node and a sixteenth of a large one") {
  CHECK(MemoryParts::Of(240 * kMb, 0).pool == 40 * kMb);
  CHECK(MemoryParts::Of(1024 * kMb, 0).pool == 80 * kMb);
  CHECK(MemoryParts::Of(8192 * kMb, 0).pool == 512 * kMb);
  CHECK(MemoryParts::Of(512 * kMb, 100 * kMb).pool == 100 * kMb);
  CHECK(MemoryParts::Of(512 * kMb, 400 * kMb).pool == 256 * kMb);
}

TEST_CASE("memory parts: a container of 512 MB takes requests of 16 MB") {
  Settings settings;
  settings.in_container = true;
  settings.available_memory = 512 * kMb;
  for (const int64_t limit : {0, -90}) {
    settings.maxmemory_process = limit;
    CHECK(MemoryPartsOf(settings).request_max() >= 16 * kMb);
  }
  settings.maxmemory_work = -40;
  CHECK(MemoryPartsOf(settings).request_max() >= 38 * kMb);
}

TEST_CASE("memory parts: granted work is no pressure, unless it passes the limit") {
  const MemoryParts parts = MemoryParts::Of(512 * kMb, 0);
  CHECK(parts.PressureOf(400 * kMb, 0) == MemoryPressure::kNone);
  CHECK(parts.PressureOf(430 * kMb, 0) == MemoryPressure::kNear);
  CHECK(parts.PressureOf(440 * kMb, 0) == MemoryPressure::kHigh);
  CHECK(parts.PressureOf(500 * kMb, 0) == MemoryPressure::kCritical);
  CHECK(parts.PressureOf(500 * kMb, 70 * kMb) == MemoryPressure::kNear);
  CHECK(parts.PressureOf(513 * kMb, 70 * kMb) == MemoryPressure::kOver);
  CHECK(parts.PressureOf(530 * kMb, 70 * kMb) == MemoryPressure::kExhausted);
}

TEST_CASE("memory parts: the log and the clients get shares of the pool") {
  Settings settings;
  CHECK(LogMemoryOf(settings) == 256 * kMb);
  CHECK(ClientBudget(settings, MemoryPressure::kNone) == 0);
  settings.maxmemory_process = 192 * kMb;
  CHECK(LogMemoryOf(settings) == 16 * kMb);
  CHECK(ClientBudget(settings, MemoryPressure::kCritical) == 16 * kMb);
  CHECK(ClientBudget(settings, MemoryPressure::kOver) == 8 * kMb);
  settings.maxmemory_clients = 64 * kMb;
  CHECK(ClientBudget(settings, MemoryPressure::kNone) == 64 * kMb);
}

TEST_CASE("key budget: keys get what the pool and the program leave, and get it back") {
  ModelProcess process;
  CHECK(process.budget.bytes() == 400 * kMb);
  process.other += 20 * kMb;
  process.Run(150);
  CHECK(process.budget.bytes() == 380 * kMb);
  process.other -= 20 * kMb;
  process.Run(30);
  CHECK(process.budget.bytes() == 400 * kMb);
}

TEST_CASE("key budget: work within the pool evicts nothing, however long it lasts") {
  ModelProcess process;
  process.sample.buffers = process.sample.reserved = 75 * kMb;
  process.Run(10'000);
  CHECK(process.sample.data == 400 * kMb);
}

TEST_CASE("key budget: reservations that overlap evict nothing") {
  ModelProcess process;
  process.sample.buffers = 50 * kMb;
  process.sample.unwritten = 25 * kMb;
  process.sample.reserved = 140 * kMb;
  process.Run(100);
  process.sample.is_in_transit = true;
  process.Run(100);
  CHECK(process.sample.data == 400 * kMb);
}

TEST_CASE("key budget: passing work without a reservation evicts nothing") {
  ModelProcess process;
  for (int round = 0; round < 20; ++round) {
    process.other += 70 * kMb;
    process.Run(90);
    process.other -= 70 * kMb;
    process.Run(1);
  }
  CHECK(process.sample.data == 400 * kMb);
}

TEST_CASE("key budget: keys do not grow into what work has borrowed") {
  ModelProcess process;
  process.sample.data = 100 * kMb;
  process.sample.reserved = process.sample.unwritten = 280 * kMb;
  process.Run(1);
  CHECK(process.budget.bytes() == 200 * kMb);
  CHECK(process.budget.part_bytes() == 400 * kMb);
}

TEST_CASE("key budget: work does not borrow the slack that a leader leaves in a full cache") {
  ModelProcess process;
  process.sample.data = 396 * kMb;
  process.sample.reserved = process.sample.unwritten = 90 * kMb;
  for (int tick = 0; tick < 20; ++tick) {
    process.Run(1);
    process.sample.data = std::min(process.sample.data, process.budget.bytes() - 4 * kMb);
  }
  CHECK(process.sample.data == 396 * kMb);
}

TEST_CASE("key budget: a full store keeps its reserve while work borrows the rest of it") {
  ModelProcess process;
  process.sample.is_store = true;
  process.sample.data = 388 * kMb;
  process.sample.reserved = process.sample.unwritten = 90 * kMb;
  process.Run(1);
  CHECK(process.budget.bytes() == 400 * kMb);
}

TEST_CASE("key budget: memory beyond the overrun evicts at once, and only the excess") {
  ModelProcess process;
  process.closes = 0;
  process.other += 106 * kMb;
  process.Run(50);
  CHECK(process.sample.data == 390 * kMb);
}

TEST_CASE("key budget: a write evicts what it stores, and the holes of that evict no more") {
  ModelProcess process;
  process.closes = kMb / 10;
  process.sample.evicted_bytes = 40 * kMb;
  process.Run(2000);
  CHECK(process.sample.data == 360 * kMb);
}

TEST_CASE("key budget: holes that stay evict once, although that leaves more") {
  ModelProcess process;
  process.closes = 0;
  process.sample.holes = 12 * kMb;
  process.Run(12'000);
  CHECK(process.sample.data == 388 * kMb);
}

TEST_CASE("key budget: waiting work displaces values that are on disk, and no keys") {
  ModelProcess process;
  process.sample.dropped_bytes = 100 * kMb;
  process.Run(1);
  CHECK(process.budget.resident_bytes() == 300 * kMb);
  CHECK(process.budget.bytes() == 400 * kMb);
}

TEST_CASE("key budget: holes that stay are charged in the end, but not those of a replay") {
  ModelProcess process;
  process.closes = 0;
  process.sample.data -= 100 * kMb;
  process.sample.holes = 50 * kMb;
  process.sample.is_replaying = true;
  process.Run(2000);
  CHECK(process.budget.bytes() == 400 * kMb);
  process.sample.is_replaying = false;
  process.Run(1100);
  CHECK(process.budget.bytes() == 350 * kMb);
}

TEST_CASE("key budget: holes that use up the pool are charged within seconds") {
  ModelProcess process;
  process.closes = 0;
  process.sample.holes = 70 * kMb;
  process.Run(150);
  CHECK(process.budget.bytes() == 330 * kMb);
}

TEST_CASE("key budget: it stays while values are being loaded, copied or freed") {
  ModelProcess process;
  process.sample.is_in_transit = true;
  process.other += std::exchange(process.sample.data, 0);
  process.Run(2000);
  CHECK(process.budget.bytes() == 400 * kMb);
}

TEST_CASE("key budget: the pool grows for the longest element") {
  ModelProcess process;
  process.sample.record_bytes = 40 * kMb;
  process.Run(1);
  CHECK(process.budget.bytes() == 400 * kMb);
  process.sample.record_bytes = 60 * kMb;
  process.Run(1);
  CHECK(process.budget.bytes() == 380 * kMb);
}

TEST_CASE("key budget: it never falls to nothing") {
  ModelProcess process;
  process.other = 600 * kMb;
  process.Run(500);
  CHECK(process.budget.bytes() > 64 * kMb);
}

TEST_CASE("key budget: it notices keys that cannot be evicted") {
  KeyBudget budget;
  KeyBudget::Sample sample{
      .parts = MemoryParts::Of(512 * kMb, 0), .resident = 440 * kMb, .data = 410 * kMb};
  for (sample.now_ms = 10; sample.now_ms < 3000; sample.now_ms += 10) budget.Update(sample);
  CHECK(budget.is_eviction_stuck());
  --sample.data;
  budget.Update(sample);
  CHECK_FALSE(budget.is_eviction_stuck());
}

Settings DefragSettings() {
  Settings settings;
  settings.activedefrag = true;
  settings.active_defrag_ignore_bytes = 15 * kMb;
  settings.active_defrag_threshold_lower = 10;
  settings.active_defrag_threshold_upper = 100;
  settings.active_defrag_cycle_min = 1;
  settings.active_defrag_cycle_max = 25;
  return settings;
}

TEST_CASE("defrag schedule: the effort follows Redis's settings, and rises under pressure") {
  Settings settings = DefragSettings();
  const auto effort = [&](uint64_t holes_mb, MemoryPressure pressure) {
    DefragSchedule schedule;
    schedule.Update(settings,
                    {.allocated = 100 * kMb - 1, .holes = holes_mb * kMb, .pressure = pressure});
    return schedule.effort();
  };
  CHECK(effort(9, MemoryPressure::kNone) == 0);
  CHECK(effort(14, MemoryPressure::kNone) == 0);
  CHECK(effort(55, MemoryPressure::kNone) == 13);
  CHECK(effort(300, MemoryPressure::kNone) == 25);
  settings.activedefrag = false;
  CHECK(effort(300, MemoryPressure::kNone) == 0);
  CHECK(effort(5, MemoryPressure::kNear) == 1);
  CHECK(effort(5, MemoryPressure::kHigh) == 25);
  CHECK(effort(5, MemoryPressure::kCritical) == 75);
  CHECK(effort(1, MemoryPressure::kOver) == 0);
}

TEST_CASE("defrag schedule: a pass that has not helped is repeated only for new holes") {
  Settings settings = DefragSettings();
  DefragSchedule schedule;
  const auto update = [&](uint64_t holes_mb, bool ended) {
    schedule.Update(settings,
                    {.allocated = 100 * kMb, .holes = holes_mb * kMb, .pass_ended = ended});
    return schedule.effort() == 0 ? 0 : schedule.pass();
  };
  CHECK(update(80, false) == 1);
  CHECK(update(40, true) == 2);
  CHECK(update(39, true) == 0);
  CHECK(update(39, false) == 0);
  CHECK(update(45, false) == 3);
  CHECK(update(70, true) == 4);  // These holes have appeared behind the pass.
  settings.activedefrag = false;
  CHECK(update(70, false) == 0);
}

}  // namespace
}  // namespace server
