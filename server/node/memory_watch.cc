#include "server/node/memory_watch.h"

#include <sys/prctl.h>

#include <algorithm>

#include "server/platform/io/container_account.h"
#include "server/platform/logging/logging.h"
#include "server/shard/memory/data_budget.h"
#include "server/shard/shard.h"

namespace server {
namespace {

uint64_t BytesApart(uint64_t one, uint64_t other) {
  return std::max(one, other) - std::min(one, other);
}

// The values that can leave memory, now or after a checkpoint.
uint64_t MovableBytes(const ShardGroup& shards, TieringMode mode) {
  return SumOverShards(shards, &ShardMemory::placed_bytes) +
         (mode == TieringMode::kYes ? SumOverShards(shards, &ShardMemory::unplaced_bytes) : 0);
}

// What defragmentation can close.
uint64_t HolesOf(const AllocatorMemory& memory) {
  return Excess(memory.active, memory.allocated + memory.padding);
}

}  // namespace

void MemoryWatch::Tick(uint64_t now_ms) {
  if (now_ms / 2000 != ticked_ms_ / 2000) FollowContainer();
  const Settings& settings = config_.settings();
  const uint64_t limit = settings.process_bytes_max();
  if (shards_.shared().limits.has_process_limit.exchange(limit != 0) != (limit != 0)) {
    if (limit != 0) logging::Info("the process limits its memory: maxmemory-process={}", limit);
    // With huge pages, touching one byte may take 2 MB, and purging a part of one frees nothing.
    prctl(PR_SET_THP_DISABLE, limit != 0 ? 1UL : 0UL, 0UL, 0UL, 0UL);
  }
  if (limit != 0) {
    UpdateBudget(now_ms, MemoryPartsOf(settings));
  } else {
    if (now_ms / 1000 != ticked_ms_ / 1000) UseHugePages();
    budget_ = {};
    demand_ = MemoryPressure::kNone;
    shards_.shared().memory.pool.Update({.now_ms = now_ms, .parts = MemoryPartsOf(settings)});
    shards_.shared().memory.data_budget = 0;
    shards_.shared().memory.key_part = 0;
    shards_.shared().memory.resident_budget = 0;
    shards_.shared().memory.work_bytes = 0;
    shards_.shared().memory.pressure = MemoryPressure::kNone;
    if (settings.activedefrag || settings.tiering == TieringMode::kFollowers)
      ReadAllocatorIfStale(now_ms, 0, SumOverShards(shards_, &ShardMemory::data_bytes));
  }
  shards_.shared().limits.log.set_tight(demand_ >= MemoryPressure::kNear);
  shards_.shared().limits.log.set_awaited(shards_.shared().memory.pool.awaited().bytes != 0);
  UpdateDefrag(now_ms);
  ticked_ms_ = now_ms;
}

bool MemoryWatch::idle() const { return defrag_.effort() == 0; }

// A container's limit can change while it runs. Kubernetes counts the page cache as memory in use,
// and the kernel frees none of it while the old limit is far away.
void MemoryWatch::FollowContainer() {
  if (config_.settings().maxmemory_process <= 0) config_.ReadAvailableMemory();
  if (!RecentContainerAccount().awaits_page_cache || drops_page_cache_) return;
  drops_page_cache_ = true;
  if (!page_cache_worker_) page_cache_worker_.emplace("page-cache", /*background=*/true);
  page_cache_worker_->Submit([this, folder = config_.settings().dir] {
    DropPageCache(folder);
    drops_page_cache_ = false;
  });
}

// Page faults wait while a huge page is made, so that is done once the heap has a new, steady size.
void MemoryWatch::UseHugePages() {
  constexpr uint64_t kResidentBytesMin = 128 << 20;  // A smaller heap gains little.
  const uint64_t resident = ResidentBytes();
  const uint64_t growth = BytesApart(resident, earlier_resident_);
  earlier_resident_ = resident;
  if (resident < kResidentBytesMin || growth > resident / 256 ||
      BytesApart(resident, huge_resident_) < resident / 32)
    return;
  huge_resident_ = resident;
  if (!huge_page_worker_) huge_page_worker_.emplace("huge-pages");
  huge_page_worker_->Submit([stop = stop_.get_token()] { MakeHugePages(stop); });
}

// The allocator's statistics are expensive, so they are read often only while the sizes change.
void MemoryWatch::ReadAllocatorIfStale(uint64_t now_ms, uint64_t resident, uint64_t data) {
  const uint64_t change = BytesApart(resident, read_at_.resident) + BytesApart(data, read_at_.data);
  const uint64_t interval_ms = change == 0 && idle() ? 1000 : 100;
  if (now_ms - read_at_.ms < interval_ms && change < (256 << 10) + allocator_.active / 1024) return;
  allocator_ = ReadAllocatorMemory();
  read_at_ = {.ms = now_ms, .resident = resident, .data = data};
}

// Without the container's charge.
uint64_t MemoryWatch::MeasureResident(uint64_t now_ms, const MemoryParts& parts, uint64_t data) {
  const uint64_t resident = ResidentBytes();
  ReadAllocatorIfStale(now_ms, resident, data);
  const bool is_full = parts.PressureOf(resident, /*reserved=*/0) != MemoryPressure::kNone;
  if (!is_full || allocator_.dirty <= parts.upkeep()) return resident;
  PurgeAllocator();
  allocator_.dirty = 0;
  return ResidentBytes();
}

// A replay lasts until one pass of defragmentation has closed its holes.
bool MemoryWatch::IsReplaying(bool is_within_limit) {
  const bool applies = SumOverShards(shards_, &ShardMemory::replaying) != 0;
  if (applies) replay_pass_ = defrag_.pass() + 1;
  const bool closes_holes = !idle() && defrag_.pass() <= replay_pass_ && is_within_limit;
  if (!applies && !closes_holes) replay_pass_ = 0;
  const Settings& settings = config_.settings();
  return replay_pass_ != 0 && settings.cluster_enabled && settings.tiering != TieringMode::kYes;
}

void MemoryWatch::UpdateBudget(uint64_t now_ms, const MemoryParts& parts) {
  constexpr uint64_t kWarnEveryMs = 60'000;
  SharedState& shared = shards_.shared();
  const uint64_t data = SumOverShards(shards_, &ShardMemory::data_bytes);
  const uint64_t own = MeasureResident(now_ms, parts, data);
  ContainerAccount container = RecentContainerAccount();
  const uint64_t resident = own + container.ChargeAgainst(parts.limit);
  container.socket_bytes = 0;
  const uint64_t without_sockets = own + container.ChargeAgainst(parts.limit);
  const WorkPool::Totals reserved = shared.memory.pool.totals();
  const WorkPool::Wait awaited = shared.memory.pool.awaited();
  const uint64_t written = reserved.held - reserved.unwritten;
  const bool is_copying = SumOverShards(shards_, &ShardMemory::copying) != 0;
  const KeyBudget::Sample sample{
      .now_ms = now_ms,
      .parts = parts,
      .resident = Excess(resident, allocator_.dirty),
      .data = data,
      .holes = HolesOf(allocator_),
      .buffers = written + SumOverShards(shards_, &ShardMemory::log_bytes) +
                 SumOverShards(shards_, &ShardMemory::peer_bytes) +
                 shards_.Sum(&ShardStats::traffic_bytes) + shards_.Sum(&ShardStats::message_bytes) +
                 shards_.Sum(&ShardStats::pinned_bytes) + resident - without_sockets,
      .reserved = reserved.work,
      .unwritten = reserved.unwritten,
      .record_bytes = MostOverShards(shards_, &ShardMemory::record_bytes),
      .is_in_transit = is_copying || shared.lazy_free.pending() != 0,
      .is_store = config_.settings().maxmemory_policy == MaxmemoryPolicy::kNoEviction &&
                  config_.settings().tiering != TieringMode::kYes,
      .is_replaying = IsReplaying(resident <= parts.limit),
      .has_large_work = (awaited.bytes != 0 ? reserved.work : reserved.requests) > parts.upkeep(),
      .is_delayed = shards_[0].state().pause.active() ||
                    (is_copying && config_.settings().tiering == TieringMode::kYes),
      .evicted_bytes = awaited.evicted_bytes,
      .dropped_bytes = awaited.dropped_bytes};
  budget_.Update(sample);
  PublishBudget(sample, written);
  PublishWork(sample);
  // The pool of an overfull store ends above the limit, and what it grants is no excess.
  const MemoryParts applied{.limit = shared.memory.pool.state().limit_bytes, .pool = parts.pool};
  // Pressure slows reading, which would keep the sockets full.
  shared.memory.pressure = applied.PressureOf(without_sockets, reserved.work);
  const uint64_t wanted = awaited.bytes + MostOverShards(shards_, &ShardMemory::leader_work_bytes);
  demand_ = parts.PressureOf(resident + wanted, wanted == 0 ? reserved.work : 0);

  const bool is_short = resident > parts.limit || budget_.part_bytes() < 2 * parts.keys_min();
  if (!is_short || (warned_ms_ != 0 && now_ms - warned_ms_ < kWarnEveryMs)) return;
  warned_ms_ = now_ms;
  logging::Warn("memory is short, see INFO memory: resident={} maxmemory-process={} data={}",
                resident, parts.limit, data);
}

void MemoryWatch::PublishBudget(const KeyBudget::Sample& sample, uint64_t written_bytes) {
  NodeMemory& memory = shards_.shared().memory;
  const Settings& settings = config_.settings();
  const bool may_evict =
      settings.maxmemory_policy != MaxmemoryPolicy::kNoEviction && !settings.replicaof;
  // With tiering, keys leave a quarter of their budget to values. Passing work takes that first.
  const uint64_t tiered =
      std::min(budget_.part_bytes(), may_evict ? budget_.bytes() / 3 * 4 : UINT64_MAX);
  memory.data_budget = settings.tiering == TieringMode::kYes ? tiered : budget_.bytes();
  memory.key_part = budget_.part_bytes();
  memory.resident_budget = budget_.resident_bytes();
  const bool can_shrink = !budget_.is_eviction_stuck();
  const uint64_t movable = std::min(sample.data, MovableBytes(shards_, settings.tiering));
  const uint64_t lasting = sample.data + budget_.program_bytes();
  memory.pool.Update(
      {.now_ms = sample.now_ms,
       .parts = sample.parts,
       .available_bytes = static_cast<uint64_t>(settings.available_memory),
       .contents = {.program_bytes = budget_.program_bytes(),
                    .key_part_bytes = budget_.part_bytes(),
                    .data_bytes = sample.data,
                    .droppable_bytes = can_shrink ? movable : 0,
                    .unreserved_bytes = Excess(sample.resident, lasting + written_bytes),
                    .evicts = may_evict && can_shrink,
                    .is_rebuilding = SumOverShards(shards_, &ShardMemory::rebuilding) != 0}});
}

// Every change is sent to all nodes, so the figure is coarse. It stays while the work's entry or
// reply is on its way.
void MemoryWatch::PublishWork(const KeyBudget::Sample& sample) {
  constexpr uint64_t kKeptMs = 2000;
  const uint64_t step = sample.parts.upkeep() + 1;
  const uint64_t beyond_pool = budget_.part_bytes() - budget_.resident_bytes();
  const bool is_tiered = config_.settings().tiering != TieringMode::kNo;
  const uint64_t bytes = is_tiered ? (beyond_pool + step - 1) / step * step : 0;
  std::atomic<uint64_t>& published = shards_.shared().memory.work_bytes;
  if (bytes < published && sample.now_ms < worked_ms_ + kKeptMs) return;
  published = bytes;
  worked_ms_ = sample.now_ms;
}

void MemoryWatch::UpdateDefrag(uint64_t now_ms) {
  NodeMemory& memory = shards_.shared().memory;
  const bool ended = !idle() && SumOverShards(shards_, &ShardMemory::defrag_pass_done) ==
                                    defrag_.pass() * shards_.size();
  if (ended) allocator_ = ReadAllocatorMemory();
  if (idle()) {
    memory.current_defrag_ms.Set(0);
  } else {
    memory.defrag_ms.Add(now_ms - ticked_ms_);
    memory.current_defrag_ms.Add(now_ms - ticked_ms_);
  }
  defrag_.Update(config_.settings(), {.now_ms = now_ms,
                                      .allocated = allocator_.allocated,
                                      .holes = HolesOf(allocator_),
                                      .pressure = demand_,
                                      .pass_ended = ended});
  memory.defrag_pass = defrag_.pass();
  memory.defrag_effort = defrag_.effort();
}

}  // namespace server
