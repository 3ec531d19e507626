#include "server/tiering/node/tier_watch.h"

#include <algorithm>
#include <utility>

#include "server/memory/shard/data_budget.h"
#include "server/platform/logging/logging.h"
#include "server/shard/shard.h"

namespace server {
namespace {

// Closing any descriptor of RocksDB's lock file would release the lock, so only data is opened.
void DropPageCache(const std::string& folder) {
  storage::Disk& disk = storage::SystemDisk();
  for (const std::string& name : disk.List(folder).value_or(std::vector<std::string>())) {
    const std::string path = folder + "/" + name;
    if (name.starts_with("shard-")) DropPageCache(path);
    if (!name.ends_with(".dat") && !name.ends_with(".sst")) continue;
    if (const auto file = disk.Open(path)) (*file)->DropCache();
  }
}

}  // namespace

uint64_t AutomaticDiskLimit::Update(const Sample& sample) {
  constexpr uint64_t kFreeBytesMin = 1 << 20;
  const uint64_t room = (sample.file_bytes + sample.space.available_bytes) / 4 * 3;
  const uint64_t needed = std::min(limit_, sample.value_bytes / 8 * 13);  // It evicts nothing.
  const bool is_full = sample.space.available_bytes < kFreeBytesMin;
  // The log comes and goes. A quarter of the space is spare, so a small shortage does no harm.
  exceeds_disk_ = is_full || room < needed / 8 * 7;
  if (!exceeds_disk_ || !sample.leads) waits_since_ms_ = sample.now_ms;
  // Only a checkpoint returns the space of evicted values, and it writes before it removes.
  if (is_full) return std::min(limit_, std::max(sample.space.capacity_bytes, kFreeBytesMin));
  const bool may_wait = sample.has_peers && sample.now_ms - waits_since_ms_ < kHandoverMs;
  return limit_ = exceeds_disk_ && !may_wait ? room : std::max(room, needed);
}

bool WriteAllowance::Update(const Sample& sample) {
  constexpr double kDayMs = 86'400'000;
  const Sample last = std::exchange(last_, sample);
  const auto capacity = static_cast<double>(sample.capacity_bytes);
  const auto since = [](uint64_t now, uint64_t before) {
    return static_cast<double>(now - std::min(now, before));
  };
  used_bytes_ +=
      since(sample.written_bytes, last.written_bytes) - since(sample.read_bytes, last.read_bytes);
  if (last.now_ms != 0)
    used_bytes_ -= kDisksPerDay * capacity * since(sample.now_ms, last.now_ms) / kDayMs;
  used_bytes_ = std::max(used_bytes_, 0.0);
  // A pause lasts for some seconds, so that the checkpoints after it are worth their cost.
  return may_write_ = used_bytes_ <= (may_write_ ? capacity : capacity - capacity / 4096);
}

void TierWatch::Tick(uint64_t now_ms) {
  constexpr uint64_t kIntervalMs = 1000;
  constexpr uint64_t kRemovalIntervalMs = 200;
  constexpr uint64_t kUncachingIntervalMs = 5000;
  const Limit limit{settings_.tiering, settings_.tiering_max_disk};
  if (std::exchange(limit_, limit) != limit || now_ms - updated_ms_ >= kIntervalMs) Update(now_ms);
  // The log and the checkpoints are seldom read, and their pages count as the container's memory.
  if (settings_.tiering != TieringMode::kNo && now_ms - uncached_ms_ >= kUncachingIntervalMs) {
    uncached_ms_ = now_ms;
    shards_.shared().lazy_free.worker().Submit([directory = directory_] {
      for (const char* folder : {"/wal", "/checkpoints"}) DropPageCache(directory + folder);
    });
  }
  if (!store_.has_unlisted_files() || now_ms - removed_ms_ < kRemovalIntervalMs) return;
  removed_ms_ = now_ms;
  shards_.shared().lazy_free.worker().Submit([&store = store_] { store.RemoveUnusedFiles(); });
}

void TierWatch::Update(uint64_t now_ms) {
  updated_ms_ = now_ms;
  NodeMemory& memory = shards_.shared().memory;
  if (settings_.tiering == TieringMode::kNo || settings_.tiering_max_disk != 0) automatic_ = {};
  if (settings_.tiering == TieringMode::kNo) {
    memory.tier_disk_max = 0;
    return;
  }
  saves_.MarkDisposable();  // Nobody has asked to save the checkpoints that tiering takes.
  const storage::Result<storage::DiskSpace> space = storage::SystemDisk().Space(settings_.dir);
  if (!space) return logging::Debug("{}", space.error().what);
  const auto wanted = static_cast<uint64_t>(settings_.tiering_max_disk);
  const Topology& topology = *shards_[0].state().topology;
  const AutomaticDiskLimit::Sample sample{
      .now_ms = now_ms,
      .space = *space,
      .file_bytes = store_.disk()->file_bytes,
      .value_bytes = SumOverShards(shards_, &ShardMemory::stored_bytes) +
                     SumOverShards(shards_, &ShardMemory::unplaced_bytes),
      .has_peers = topology.nodes.size() > 1,
      .leads =
          std::ranges::count(topology.partitions, topology.self, &PartitionPlacement::leader) != 0};
  memory.tier_disk_max = wanted != 0 ? wanted : automatic_.Update(sample);
  WarnIfFull(sample.value_bytes);
  const bool is_cache =
      !settings_.appendonly && settings_.maxmemory_policy != MaxmemoryPolicy::kNoEviction;
  const bool is_allowed =
      allowance_.Update({.now_ms = now_ms,
                         .capacity_bytes = space->capacity_bytes,
                         .written_bytes = store_.disk()->written_bytes,
                         .read_bytes = SumOverShards(shards_, &ShardMemory::disk_hit_bytes)});
  memory.tier_may_write = is_allowed || !is_cache;
}

// Clients get Redis's error about maxmemory, so only the log can name this limit.
void TierWatch::WarnIfFull(uint64_t bytes) {
  const uint64_t disk_max = shards_.shared().memory.tier_disk_max;
  if (bytes < disk_max / 2) has_warned_ = false;
  if (bytes <= disk_max / 5 * 3 || std::exchange(has_warned_, true)) return;
  logging::Warn(
      "values approach two thirds of their disk limit, where maxmemory-policy applies: "
      "tiering-max-disk={} automatic={} values={}",
      disk_max, settings_.tiering_max_disk == 0 ? "yes" : "no", bytes);
}

}  // namespace server
