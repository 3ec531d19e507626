#include "server/node/tier_watch.h"

#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

#include "server/platform/logging/logging.h"
#include "server/shard/memory/data_budget.h"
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
  room_ = room;
  // Keep the limit high enough for the present values, so that lowering it evicts no key.
  const uint64_t needed =
      std::min(std::max(limit_, sample.usual_room), sample.value_bytes / 8 * 13);
  const bool is_full = sample.space.available_bytes < kFreeBytesMin;
  // The log comes and goes. A quarter of the space is spare, so a small shortage does no harm.
  exceeds_disk_ = is_full || room < needed / 8 * 7;
  if (!exceeds_disk_ || !sample.leads) waits_since_ms_ = sample.now_ms;
  // Only a checkpoint returns the space of evicted values, and it writes before it removes.
  if (is_full)
    return std::max(sample.usual_room,
                    std::min(limit_, std::max(sample.space.capacity_bytes, kFreeBytesMin)));
  const bool may_wait = sample.has_peers && sample.now_ms - waits_since_ms_ < kHandoverMs;
  return limit_ = exceeds_disk_ && !may_wait ? room : std::max({room, needed, sample.usual_room});
}

bool WriteAllowance::Update(const Sample& sample) {
  const Sample last = std::exchange(last_, sample);
  const double bytes_per_ms = static_cast<double>(sample.bytes_per_second) / 1000;
  used_bytes_ += static_cast<double>(sample.written_bytes - last.written_bytes) -
                 bytes_per_ms * static_cast<double>(sample.now_ms - last.now_ms);
  if (used_bytes_ < 0 || sample.bytes_per_second == 0) used_bytes_ = 0;
  // A pause lasts for some seconds, so that the checkpoints after it are worth their cost.
  may_write_ =
      used_bytes_ <= bytes_per_ms * static_cast<double>(may_write_ ? kBurstMs : kBurstMs - 5000);
  return may_write_;
}

void TierWatch::Tick(uint64_t now_ms) {
  constexpr uint64_t kIntervalMs = 1000;
  constexpr uint64_t kRemovalIntervalMs = 200;
  constexpr uint64_t kUncachingIntervalMs = 5000;
  const Limit limit{settings_.tiering, settings_.tiering_max_disk, UsualRoom()};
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

// A disk that is smaller than most must not evict keys for all replicas. Its node hands over
// instead.
uint64_t TierWatch::UsualRoom() const {
  const Topology& topology = *shards_[0].state().topology;
  const uint64_t own = shards_.shared().memory.tier_disk_room;
  if (own == 0 || topology.partitions.empty() || topology.partitions.front().replicas.size() < 2)
    return 0;
  std::vector<uint64_t> rooms = {own};
  for (const ClusterNode& node : topology.nodes) {
    const auto peer =
        node.id != topology.self ? shards_.shared().memory_board.Peer(node.id) : nullptr;
    if (peer && peer->disk_room != 0) rooms.push_back(peer->disk_room);
  }
  std::ranges::sort(rooms);
  const uint64_t median = rooms[rooms.size() / 2];
  return median > own ? median : 0;
}

void TierWatch::Update(uint64_t now_ms) {
  updated_ms_ = now_ms;
  NodeMemory& memory = shards_.shared().memory;
  store_.disk()->open_files_max = memory.tier_open_files_max.load();
  if (settings_.tiering == TieringMode::kNo || settings_.tiering_max_disk != 0) automatic_ = {};
  if (settings_.tiering == TieringMode::kNo) {
    memory.tier_disk_max = memory.tier_disk_room = 0;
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
      .file_bytes = store_.disk()->file_bytes + saves_.TemporaryBytes(),
      .value_bytes = SumOverShards(shards_, &ShardMemory::stored_bytes) +
                     SumOverShards(shards_, &ShardMemory::unplaced_bytes),
      .has_peers = topology.nodes.size() > 1,
      .leads =
          std::ranges::count(topology.partitions, topology.self, &PartitionPlacement::leader) != 0,
      .usual_room = UsualRoom()};
  memory.tier_disk_max = wanted != 0 ? wanted : automatic_.Update(sample);
  const uint64_t step =
      std::bit_floor(automatic_.room() / 16 + 1);  // Every change is sent to all nodes.
  memory.tier_disk_room = wanted != 0 ? 0 : std::max<uint64_t>(automatic_.room() / step * step, 1);
  // Data that exceeds a lowered limit must still be able to leave memory.
  store_.disk()->file_bytes_max =
      wanted != 0 && sample.value_bytes < wanted / 4 * 3 ? wanted : UINT64_MAX;
  WarnIfFull(sample.value_bytes);
  const bool is_cache =
      !settings_.appendonly && settings_.maxmemory_policy != MaxmemoryPolicy::kNoEviction;
  const bool is_allowed = allowance_.Update(
      {.now_ms = now_ms,
       .bytes_per_second = static_cast<uint64_t>(settings_.tiering_max_write_rate),
       .written_bytes = store_.disk()->written_bytes});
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
