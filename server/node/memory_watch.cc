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
    UpdateBudget(now_ms, limit);
  } else {
    budget_ = {};
    demand_ = MemoryPressure::kNone;
    shards_.shared().memory.reserved.Update(
        {.now_ms = now_ms, .limit = ReservationLimit(settings)});
    shards_.shared().memory.data_budget = 0;
    shards_.shared().memory.resident_budget = 0;
    shards_.shared().memory.work_bytes = 0;
    shards_.shared().memory.pressure = MemoryPressure::kNone;
    if (settings.activedefrag || settings.tiering == TieringMode::kFollowers)
      ReadAllocatorIfStale(now_ms, 0, SumOverShards(shards_, &ShardMemory::data_bytes));
  }
  shards_.shared().limits.log.set_tight(demand_ >= MemoryPressure::kNear);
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

// The allocator's statistics are expensive, so they are read often only while the sizes change.
void MemoryWatch::ReadAllocatorIfStale(uint64_t now_ms, uint64_t resident, uint64_t data) {
  const uint64_t change = BytesApart(resident, read_at_.resident) + BytesApart(data, read_at_.data);
  const uint64_t interval_ms = change == 0 && idle() ? 1000 : 100;
  if (now_ms - read_at_.ms < interval_ms && change < (256 << 10) + allocator_.active / 1024) return;
  allocator_ = ReadAllocatorMemory();
  read_at_ = {.ms = now_ms, .resident = resident, .data = data};
}

void MemoryWatch::UpdateBudget(uint64_t now_ms, uint64_t limit) {
  constexpr uint64_t kWarnEveryMs = 60'000;
  const uint64_t data = SumOverShards(shards_, &ShardMemory::data_bytes);
  ContainerAccount container = RecentContainerAccount();
  const uint64_t charge = container.ChargeAgainst(limit);
  uint64_t resident = ResidentBytes() + charge;
  ReadAllocatorIfStale(now_ms, resident, data);
  if (ProcessBudget::NeedsPurge(limit, resident, allocator_.dirty)) {
    PurgeAllocator();
    allocator_.dirty = 0;
    resident = ResidentBytes() + charge;
  }
  SharedState& shared = shards_.shared();
  const ReservedMemory::Totals reserved = shared.memory.reserved.totals();
  const uint64_t record_bytes = MostOverShards(shards_, &ShardMemory::record_bytes);
  const bool is_copying = SumOverShards(shards_, &ShardMemory::copying) != 0;
  const bool is_replaying = SumOverShards(shards_, &ShardMemory::replaying) != 0;
  if (is_replaying) replay_pass_ = defrag_.pass() + 1;
  const bool closes_replay_holes = !idle() && defrag_.pass() <= replay_pass_ && resident <= limit;
  if (!is_replaying && !closes_replay_holes) replay_pass_ = 0;
  const ProcessBudget::Sample sample{
      .now_ms = now_ms,
      .limit = limit,
      .available = static_cast<uint64_t>(config_.settings().available_memory),
      .resident = resident,
      .data = data,
      .waste = HolesOf(allocator_) + allocator_.dirty,
      .copying = is_copying,
      .is_delayed = shards_[0].state().pause.active() ||
                    (is_copying && config_.settings().tiering == TieringMode::kYes),
      .freeing = shared.lazy_free.pending() != 0,
      .replaying = replay_pass_ != 0 && config_.settings().cluster_enabled &&
                   config_.settings().tiering != TieringMode::kYes,
      .temporary = reserved.temporary + reserved.awaited,
      .promised = std::max(reserved.unwritten + reserved.awaited, record_bytes),
      .lent = std::min(reserved.held - reserved.temporary, record_bytes),
      .awaited = reserved.awaited};
  const uint64_t budget = budget_.Update(sample);
  PublishWork(sample);
  demand_ =
      ProcessBudget::PressureOf(limit, ProcessBudget::DemandOf(sample) +
                                           SumOverShards(shards_, &ShardMemory::leader_work_bytes));
  // Pressure slows reading, which would keep the sockets full.
  container.socket_bytes = 0;
  const uint64_t pressing = resident - charge + container.ChargeAgainst(limit);
  // Granted work may come close to the limit, and must not be slowed for that.
  const uint64_t granted =
      pressing > limit ? 0 : std::min({reserved.temporary, limit / 32, pressing});
  shared.memory.pressure = ProcessBudget::PressureOf(limit, pressing - granted);
  const Settings& settings = config_.settings();
  const bool may_evict =
      settings.maxmemory_policy != MaxmemoryPolicy::kNoEviction && !settings.replicaof;
  const uint64_t movable = MovableBytes(shards_, settings.tiering);
  const uint64_t kept =
      std::max(ProcessBudget::FloorOf(limit), may_evict ? 0 : Excess(data, movable));
  // With tiering, keys leave a quarter of their budget to values. Passing work takes that first.
  const uint64_t lasting =
      std::min(budget_.lasting_bytes(), may_evict ? budget / 3 * 4 : UINT64_MAX);
  const uint64_t untiered = may_evict ? budget : budget_.StoreBytes(sample);
  shared.memory.data_budget = settings.tiering == TieringMode::kYes ? lasting : untiered;
  shared.memory.resident_budget = budget;
  const uint64_t value_room = Excess(budget_.lasting_bytes(), Excess(data, movable));
  shared.memory.reserved.Update(
      {.now_ms = now_ms,
       .limit = limit,
       .available_bytes = settings.available_memory,
       .evicts = (may_evict || movable > limit / 64) && !budget_.is_eviction_stuck(),
       .transient_bytes = sample.freeing || sample.copying
                              ? resident - std::min(resident, data)
                              : SumOverShards(shards_, &ShardMemory::log_bytes) +
                                    (idle() ? 0 : HolesOf(allocator_) / 2),
       .freeable_bytes = Excess(data + sample.waste, kept),
       .value_room_bytes = settings.tiering == TieringMode::kYes ? value_room : 0,
       .excess_data_bytes = Excess(data, budget_.lasting_bytes())});
  const bool is_short = resident > limit || budget < limit / 4;
  if (!is_short || (warned_ms_ != 0 && now_ms - warned_ms_ < kWarnEveryMs)) return;
  warned_ms_ = now_ms;
  logging::Warn("memory is short, see INFO memory: resident={} maxmemory-process={} data={}",
                resident, limit, data);
}

// Every change is sent to all nodes, so the figure is coarse. It stays while the work's entry or
// reply is on its way.
void MemoryWatch::PublishWork(const ProcessBudget::Sample& sample) {
  constexpr uint64_t kKeptMs = 2000;
  const uint64_t step = sample.limit / 32 + 1;
  const uint64_t bytes = sample.temporary / step * step;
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
