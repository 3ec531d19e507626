// Measures the process's memory, and tells the shards what follows from it: the budget for keys,
// the pressure, and when to defragment (docs/internals/process-memory.md).
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <stop_token>

#include "server/node/live_config.h"
#include "server/platform/io/process_memory.h"
#include "server/platform/io/worker.h"
#include "server/shard/memory/defrag_schedule.h"
#include "server/shard/memory/key_budget.h"

namespace server {

class MemoryWatch {
 public:
  MemoryWatch(LiveConfig& config, ShardGroup& shards) : config_(config), shards_(shards) {}
  ~MemoryWatch() { stop_.request_stop(); }

  void Tick(uint64_t now_ms);
  bool idle() const;

 private:
  void FollowContainer();
  void UseHugePages();
  void ReadAllocatorIfStale(uint64_t now_ms, uint64_t resident, uint64_t data);
  uint64_t MeasureResident(uint64_t now_ms, const MemoryParts& parts, uint64_t data);
  bool IsReplaying(bool is_within_limit);
  void UpdateBudget(uint64_t now_ms, const MemoryParts& parts);
  void PublishBudget(const KeyBudget::Sample& sample, uint64_t written_bytes);
  void PublishWork(const KeyBudget::Sample& sample);
  void UpdateDefrag(uint64_t now_ms);

  LiveConfig& config_;
  ShardGroup& shards_;
  KeyBudget budget_;
  MemoryPressure demand_ = MemoryPressure::kNone;  // With the memory that requests wait for.
  DefragSchedule defrag_;
  uint64_t replay_pass_ = 0;  // The last pass for the holes of a replay. 0: there are none.
  AllocatorMemory allocator_;
  // The moment at which `allocator_` was read.
  struct {
    uint64_t ms = 0;
    uint64_t resident = 0;
    uint64_t data = 0;
  } read_at_;
  uint64_t ticked_ms_ = 0;
  uint64_t warned_ms_ = 0;
  uint64_t worked_ms_ = 0;
  std::atomic<bool> drops_page_cache_ = false;
  uint64_t earlier_resident_ = 0;  // At the last call of UseHugePages,
  uint64_t huge_resident_ = 0;     // and at the last one that has made some.
  std::stop_source stop_;
  std::optional<Worker> page_cache_worker_;  // These are last, so that their threads end first.
  std::optional<Worker> huge_page_worker_;
};

}  // namespace server
