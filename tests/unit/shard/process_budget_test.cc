#include "server/shard/memory/process_budget.h"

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
  void Run(int ticks) {
    for (int i = 0; i < ticks; ++i) {
      sample.now_ms += 10;
      sample.resident = sample.data + sample.waste + other;
      bytes = budget.Update(sample);
      if (evicts && sample.data > bytes) {
        (sample.copying ? other : sample.waste) += sample.data - bytes;
        sample.data = bytes;
      }
      sample.waste -= std::min(sample.waste, closes);
    }
  }

  ProcessBudget budget;
  ProcessBudget::Sample sample = {.limit = 512 * kMb, .data = 450 * kMb};  // The target is 480 MB.
  uint64_t other = 30 * kMb;
  uint64_t closes = kMb;
  bool evicts = true;
  uint64_t bytes = 0;
};

TEST_CASE("process budget: keys get what the rest of the process leaves, and get it back") {
  ModelProcess process;
  process.Run(1);
  CHECK(process.bytes == 450 * kMb);
  process.other += 100 * kMb;
  process.Run(1);
  CHECK(process.bytes <= 350 * kMb);
  process.Run(500);
  CHECK(process.sample.resident <= 480 * kMb);
  CHECK(process.sample.data > 320 * kMb);
  process.other -= 100 * kMb;
  process.Run(1);
  CHECK(process.bytes == 450 * kMb);
}

TEST_CASE("process budget: the pages of a freed buffer leave a store most of its room") {
  for (uint64_t buffer = 10 * kMb; buffer <= 100 * kMb; buffer += 10 * kMb) {
    CAPTURE(buffer);
    ModelProcess process;
    process.sample.data = 350 * kMb;
    process.other += buffer;
    process.closes = 0;
    process.evicts = false;
    process.Run(1);
    process.other -= buffer;
    if (!ProcessBudget::NeedsPurge(process.sample.limit, process.sample.resident, buffer))
      process.sample.waste = buffer;
    process.Run(1);
    CHECK(process.bytes >= 400 * kMb);
  }
}

TEST_CASE("process budget: the holes that eviction leaves do not evict the rest") {
  ModelProcess process;
  process.Run(1);
  process.sample.limit = 256 * kMb;
  process.Run(1000);
  CHECK(process.sample.resident <= 240 * kMb);
  CHECK(process.sample.data > 180 * kMb);
}

TEST_CASE("process budget: the holes of a replay take nothing from the keys") {
  ModelProcess process;
  process.Run(1);
  process.closes = 0;
  process.sample.replaying = true;
  process.sample.data = 300 * kMb;
  process.sample.waste = 175 * kMb;
  process.other += 10 * kMb;
  process.Run(100);
  CHECK(process.bytes == 450 * kMb);
}

TEST_CASE("process budget: a passing buffer stops a store's growth, but not its other writes") {
  ModelProcess process;
  process.evicts = false;
  process.sample.data = 435 * kMb;
  process.Run(1);
  process.other += 25 * kMb;
  process.Run(10);
  CHECK(process.budget.StoreBytes(process.sample) > process.sample.data);
  process.sample.data += 3 * kMb;
  process.Run(1);
  CHECK(process.budget.StoreBytes(process.sample) < process.sample.data);
}

TEST_CASE("process budget: a crowd's buffers may use a store's overdraft") {
  ModelProcess process;
  process.evicts = false;
  process.sample.data = 435 * kMb;
  process.Run(1);
  process.other += 60 * kMb;
  process.Run(10);
  CHECK(process.budget.StoreBytes(process.sample) < process.sample.data);
  process.sample.available = process.sample.limit + 60 * kMb;
  CHECK(process.budget.StoreBytes(process.sample) > process.sample.data);
}

TEST_CASE("process budget: a large request that fits refuses no other write of a store") {
  ModelProcess process;
  process.evicts = false;
  process.sample.data = 350 * kMb;
  process.Run(1);
  process.sample.temporary = process.sample.promised = 125 * kMb;
  process.Run(10);
  CHECK(process.bytes < process.sample.data);
  CHECK(process.budget.StoreBytes(process.sample) > process.sample.data + 40 * kMb);
  process.sample.data += 20 * kMb;  // The limit is passed by 13 MB.
  process.Run(1);
  process.sample.available = process.sample.limit + 30 * kMb;
  CHECK(process.budget.StoreBytes(process.sample) > process.sample.data);
  process.sample.available = process.sample.limit + 20 * kMb;
  CHECK(process.budget.StoreBytes(process.sample) < process.sample.data);
}

TEST_CASE("process budget: requests that may not all fit stop only a store's growth") {
  ModelProcess process;
  process.evicts = false;
  process.sample.data = 350 * kMb;
  process.Run(1);
  process.sample.temporary = process.sample.promised = 125 * kMb;
  process.other += 100 * kMb;
  process.Run(10);
  CHECK(process.budget.StoreBytes(process.sample) > process.sample.data);
  process.sample.data += 3 * kMb;
  process.Run(1);
  CHECK(process.budget.StoreBytes(process.sample) < process.sample.data);
}

TEST_CASE("process budget: the copies of a checkpoint do not evict the rest") {
  ModelProcess process;
  process.Run(1);
  process.sample.copying = true;
  process.other += 20 * kMb;
  process.Run(100);
  CHECK(process.sample.data > 430 * kMb);
}

TEST_CASE("process budget: it stays while a reader uses the memory that was kept free for it") {
  ModelProcess process;
  process.sample.data = 400 * kMb;
  process.sample.promised = 50 * kMb;
  process.Run(1);
  REQUIRE(process.bytes == 400 * kMb);
  process.sample.lent = 50 * kMb;
  process.Run(100);
  CHECK(process.bytes == 400 * kMb);
  process.other += 50 * kMb;
  process.Run(1000);
  CHECK(process.bytes == 400 * kMb);
}

TEST_CASE("process budget: it stays while a replica is unloaded, and never falls to nothing") {
  ModelProcess process;
  process.Run(1);
  process.other += std::exchange(process.sample.data, 0) + 30 * kMb;
  process.sample.copying = true;
  process.Run(10);
  CHECK(process.bytes > 440 * kMb);
  process.sample.copying = false;
  process.Run(10);
  CHECK(process.bytes == 60 * kMb + 1);
}

TEST_CASE("process budget: holes that stay are charged in the end") {
  ModelProcess process;
  process.Run(1);
  process.evicts = false;
  process.closes = 0;
  process.sample.waste = 10 * kMb;
  process.Run(300);
  CHECK(process.bytes == 440 * kMb);
}

TEST_CASE("process budget: a flushed database may be filled while it is being freed") {
  ModelProcess process;
  process.Run(1);
  process.other += std::exchange(process.sample.data, 0) + 20 * kMb;
  process.sample.freeing = true;
  process.Run(10);
  CHECK(process.bytes == 450 * kMb);
}

TEST_CASE("process budget: the log and the clients get shares of the limit") {
  Settings settings;
  CHECK(LogMemoryOf(settings) == 256 * kMb);
  CHECK(ClientBudget(settings, MemoryPressure::kNone) == 0);
  settings.maxmemory_process = 128 * kMb;
  CHECK(LogMemoryOf(settings) == 16 * kMb);
  CHECK(ClientBudget(settings, MemoryPressure::kCritical) == 16 * kMb);
  CHECK(ClientBudget(settings, MemoryPressure::kOver) == 4 * kMb);
  settings.maxmemory_clients = 64 * kMb;
  CHECK(ClientBudget(settings, MemoryPressure::kNone) == 64 * kMb);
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
