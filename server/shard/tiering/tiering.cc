#include "server/shard/tiering/tiering.h"

#include <algorithm>
#include <set>
#include <utility>

#include "server/shard/memory/data_budget.h"
#include "server/shard/replicas/partition_settings.h"
#include "server/shard/shard.h"

namespace server {
namespace {

// The files may hold this much for each byte of data; see storage/tier/garbage.h.
constexpr double kDiskPerDataByte = 1.5;
constexpr uint64_t kSlowReadMs = 2000;
constexpr uint64_t kRecentMs = 1000;
constexpr uint64_t kRestMs = 5000;  // Small amounts wait this long for a checkpoint.
constexpr uint64_t kCheckpointBytesMin = 64 << 10;
constexpr size_t kSampleKeys = 512;
constexpr uint64_t kIdleBytesPerMs = 256;  // See ReplicaTier::write_credit.

uint64_t DropsAbove(uint64_t budget) { return budget / 32 * 31; }
uint64_t WarmsBelow(uint64_t budget) { return budget / 8 * 7; }

// Before it removes a file, a checkpoint writes its new values, and may move about four times as
// many bytes (ChooseEmptied). Near tiering-max-disk, checkpoints must therefore be small.
bool FillsDisk(const NodeMemory& memory, uint64_t unplaced) {
  const uint64_t disk_max = memory.tier_disk_max;
  return memory.tier_may_write && unplaced > std::max(disk_max / 64, kCheckpointBytesMin) &&
         memory.value_disk->file_bytes + 5 * unplaced > disk_max;
}

bool IsDiskAtLimit(const NodeMemory& memory) {
  const storage::ValueDisk& disk = *memory.value_disk;
  return disk.file_bytes >= disk.new_bytes_max() - disk.new_bytes_max() / 128;
}

// The most partitions that a node leads in a balanced cluster, as a share of those that it holds.
double LedShare(const Topology& topology) {
  size_t replicas = 0;
  size_t partitions = 0;
  std::set<raft::NodeId> nodes;
  for (const PartitionPlacement& placement : topology.partitions) {
    partitions += placement.replicas.empty() ? 0 : 1;
    replicas += placement.replicas.size();
    nodes.insert(placement.replicas.begin(), placement.replicas.end());
  }
  if (replicas == 0) return 1;
  const auto each = [&nodes](size_t count) {
    const size_t most = (count + nodes.size() - 1) / nodes.size();
    return static_cast<double>(most);
  };
  return each(partitions) / each(replicas);
}

}  // namespace

storage::TierRates TierRatesOf(ShardLoop& loop, const PartitionHost& host, uint64_t limit) {
  const TieringMode mode = loop.settings().tiering;
  if (mode == TieringMode::kNo) return {};
  const NodeMemory& memory = loop.shared().memory;
  const uint64_t disk_max = memory.tier_disk_max;
  const auto disk_bytes = static_cast<double>(disk_max != 0 ? disk_max : UINT64_MAX);
  return {.resident_share = mode == TieringMode::kYes ? 0 : LedShare(*loop.state().topology),
          .memory_per_disk_byte =
              static_cast<double>(std::max<uint64_t>(limit, 1)) * kDiskPerDataByte / disk_bytes,
          .may_write = memory.tier_may_write && !IsDiskAtLimit(memory) &&
                       !host.checkpoints().stops_writes()};
}

Tiering::Tiering(ShardLoop& loop, HostTable& hosts, ShardMemory& gauges)
    : loop_(loop), hosts_(hosts), gauges_(gauges) {
  loop.background().SetStep(BackgroundTask::kTiering, [this](uint64_t) { return Step(); });
}

std::vector<PartitionHost*> Tiering::Hosts() const {
  std::vector<PartitionHost*> hosts;
  for (const auto& host : hosts_.all()) {
    if (HasSlots(*host) && !host->lost()) hosts.push_back(host.get());
  }
  return hosts;
}

bool Tiering::Places() const { return IsOn() && !outgrows_disk_; }

bool Tiering::IsOn() const {
  return loop_.settings().tiering != TieringMode::kNo && loop_.shared().memory.tier_disk_max != 0;
}

void Tiering::Measure() {
  storage::TierTally tally;
  own_ = {};
  for (PartitionHost* host : Hosts()) {
    own_.resident += host->keyspace().memory_bytes();
    tally.Add(host->keyspace().tally());
    const storage::ValueTier::Counts counts = host->keyspace().tier().TakeCounts();
    if (host->partition().serving()) gauges_.disk_hits.Add(counts.loads);
    gauges_.blocking_reads.Add(counts.blocking_reads);
  }
  gauges_.data_bytes.Set(own_.resident);
  gauges_.placed_bytes.Set(own_.placed = tally.placed_bytes);
  gauges_.unplaced_bytes.Set(own_.unplaced = tally.unplaced_bytes());
  gauges_.bulky_bytes.Set(own_.bulky = tally.bulky_bytes);
  gauges_.unreadable_keys.Set(tally.unreadable_keys);
  gauges_.cold_keys.Set(tally.cold_keys);
  gauges_.cold_bytes.Set(tally.cold_bytes);
  gauges_.stored_bytes.Set(tally.record_bytes);
  const ShardGroup& group = loop_.group();
  node_ = {SumOverShards(group, &ShardMemory::data_bytes),
           SumOverShards(group, &ShardMemory::placed_bytes),
           SumOverShards(group, &ShardMemory::unplaced_bytes),
           SumOverShards(group, &ShardMemory::bulky_bytes)};
  budget_ = DataBudget(group, loop_.settings());
  if (budget_ == 0) budget_ = UINT64_MAX / 64;
  // A follower cannot refuse what its leader sends, so it makes the same room beforehand.
  if (const uint64_t of_process = loop_.shared().memory.resident_budget; of_process != 0)
    budget_ = std::min(
        budget_,
        std::max(of_process / 8,
                 Excess(of_process, MostOverShards(group, &ShardMemory::leader_work_bytes))));
}

// During an election nobody knows who will need the values.
bool Tiering::IsColdFollower(PartitionHost& host) const {
  return loop_.settings().tiering == TieringMode::kFollowers && host.partition().started() &&
         !host.state().IsLeader() && host.partition().leader() != raft::kNobody &&
         !host.tier().handover().expects_to_lead();
}

// What the replica may keep of the values that are on disk, if the node has room.
uint64_t Tiering::PlacedBytesMax(PartitionHost& host) const {
  if (loop_.shared().forces_tiering) return 0;
  return IsColdFollower(host) ? host.keyspace().full_bytes() / 512 : UINT64_MAX;
}

bool Tiering::WantsCheckpoint(PartitionHost& host) const {
  storage::Keyspace& keyspace = host.keyspace();
  const bool places = Places();
  const bool may_write = !places || is_behind_ || loop_.shared().memory.tier_may_write;
  if (Every(100) && may_write && keyspace.tier().HasGarbage(places)) return true;
  if (!places || !HasUnplaced(host)) return false;
  if (loop_.shared().forces_tiering) return true;
  if (IsDiskAtLimit(loop_.shared().memory)) return false;
  const uint64_t unplaced =
      keyspace.tally().unplaced_bytes() - (places_bulky_ ? 0 : keyspace.tally().bulky_bytes);
  const uint64_t of_shard = own_.unplaced - (places_bulky_ ? 0 : own_.bulky);
  const bool is_due = unplaced != 0 && unplaced >= of_shard / hosts_.all().size();
  if (!keyspace.rates().may_write) return is_due && is_behind_;  // Eviction has not made room.
  if (IsColdFollower(host)) {
    // Batches grow with the partition, because compaction rewrites its rows after a few of them.
    const uint64_t all = keyspace.full_bytes();
    const uint64_t batch_bytes = Every(kRestMs) ? std::max(all / 256, kCheckpointBytesMin)
                                                : std::max<uint64_t>(all / 32, 1 << 20);
    if (unplaced > batch_bytes && unplaced <= host.tier().write_credit()) return true;
  }
  return is_due && is_tight_;
}

bool Tiering::WantsWarming(PartitionHost& host) const {
  const storage::TierTally& tally = host.keyspace().tally();
  const TieringMode mode = loop_.settings().tiering;
  if (!host.partition().started()) return false;
  if (host.tier().warming().loads_hottest()) return true;  // They may displace other values.
  if (tally.record_bytes == 0 || host.tier().warming().IsFutile(mode == TieringMode::kNo))
    return false;
  if (mode == TieringMode::kNo) return node_.resident < DropsAbove(budget_);
  return tally.cold_keys != 0 && node_.resident < WarmsBelow(budget_) &&
         (mode == TieringMode::kYes || host.partition().serving() ||
          host.tier().handover().expects_to_lead()) &&
         !loop_.shared().forces_tiering;
}

void Tiering::Tick() {
  const bool places = IsOn();
  before_ms_ = std::exchange(ticked_ms_, loop_.monotonic_ms());
  if (!places && !is_used_ && !Every(100)) return;
  const bool has_files = std::ranges::any_of(hosts_.all(), [](const auto& host) {
    return !host->keyspace().tier().files().empty() || host->keyspace().has_cold_values() ||
           host->tier().wants_ticks();
  });
  const bool was_used = is_used_;
  is_used_ = places || has_files;
  if (!was_used && !is_used_) return;
  Measure();
  AssessRoom();
  bool has_work = node_.resident > DropsAbove(budget_) && own_.placed != 0;
  slow_read_ms_ = 0;
  for (PartitionHost* host : Hosts()) has_work = TickHost(*host) || has_work;
  is_idle_ = !has_work && !is_behind_;
  if (has_work) loop_.background().Wake(BackgroundTask::kTiering);
}

// Unwritten values take the room of hot ones, but small checkpoints cost more for each byte.
void Tiering::AssessRoom() {
  constexpr uint64_t kBulkyEveryMs = 60'000;
  const NodeMemory& memory = loop_.shared().memory;
  const uint64_t for_disk =
      SumOverShards(loop_.group(), &ShardMemory::stored_bytes) + node_.unplaced;
  const uint64_t all = SumOverShards(loop_.group(), &ShardMemory::cold_bytes) + node_.resident;
  outgrows_disk_ = for_disk > memory.tier_disk_max / 4 * 3 && all <= budget_ + budget_ / 8 &&
                   !loop_.shared().forces_tiering;

  const uint64_t needed = node_.resident - node_.placed;
  const uint64_t room = Excess(budget_, needed - std::min(needed, node_.unplaced));
  const bool lacks_room = ticked_ms_ < dropped_ms_ + kRecentMs ||
                          (node_.resident > WarmsBelow(budget_) && node_.placed < room / 4);
  // Bulky values may be changing all the time, so they leave seldom, unless they fill the memory.
  const bool offers_bulky = lacks_room && node_.bulky > room / 8 && ticked_ms_ >= bulky_due_ms_;
  if (offers_bulky) bulky_due_ms_ = ticked_ms_ + kBulkyEveryMs;
  places_bulky_ = loop_.shared().forces_tiering || node_.bulky > room / 3 * 2 ||
                  ticked_ms_ + kBulkyEveryMs < bulky_due_ms_ + kRecentMs;

  const uint64_t staying = places_bulky_ ? 0 : node_.bulky;
  const uint64_t unplaced = Excess(node_.unplaced, staying);
  const bool fills_memory = Places() && lacks_room && unplaced > Excess(room, staying) / 8;
  const bool fills_disk = Places() && FillsDisk(memory, unplaced);
  is_tight_ = fills_memory || fills_disk;
  SetBehind(fills_disk ||
            (fills_memory && needed > NeededBytesMax() && node_.unplaced > budget_ / 16));
}

// Beyond tiering-max-write-rate, eviction makes the room. But a follower must hold what it is sent.
uint64_t Tiering::NeededBytesMax() const {
  if (loop_.shared().memory.tier_may_write) return DropsAbove(budget_);
  const bool leads_all =
      std::ranges::all_of(Hosts(), [](PartitionHost* host) { return host->partition().serving(); });
  return leads_all ? UINT64_MAX : budget_ + budget_ / 32;
}

// Returns true if the replica has values to drop or to warm.
bool Tiering::TickHost(PartitionHost& host) {
  storage::Keyspace& keyspace = host.keyspace();
  CheckpointSchedule& checkpoints = host.checkpoints();
  const storage::ValueDisk& disk = *loop_.shared().memory.value_disk;
  // Several partitions may move records at once.
  const uint64_t room_bytes = Excess(disk.file_bytes_max, disk.file_bytes + node_.unplaced) / 2;
  checkpoints.set_placing({.places = Places(),
                           .places_small = loop_.shared().forces_tiering,
                           .places_bulky = places_bulky_,
                           .room_bytes = room_bytes});
  if (!host.partition().started()) {
    host.tier().warming().Stop();
    return false;
  }
  host.tier().set_behind(is_behind_ && keyspace.tally().unplaced_bytes() != 0);
  if (const uint64_t waited_ms = host.tier().waited_ms(); waited_ms > kSlowReadMs)
    slow_read_ms_ = std::max(slow_read_ms_, waited_ms);
  host.tier().Tick();
  host.tier().AddWriteCredit(std::min(ticked_ms_ - before_ms_, kRestMs) * kIdleBytesPerMs /
                             hosts_.all().size());
  const bool has_repaired = Every(kRecentMs) && host.tier().TakeRepaired();
  if (has_repaired || (!checkpoints.running() && WantsCheckpoint(host))) {
    host.tier().SpendWriteCredit();
    checkpoints.Want();
  }
  TickHandover(host);
  if (WantsWarming(host)) return true;
  host.tier().warming().Stop();
  host.tier().handover().ReportWarm();
  return keyspace.tally().placed_bytes > PlacedBytesMax(host) || host.tier().wants_ticks();
}

// A node that is unfit for another reason than a shutdown must not wait for its successors.
void Tiering::TickHandover(PartitionHost& host) {
  const Topology& topology = *loop_.state().topology;
  const ClusterNode* self = topology.Find(topology.self);
  WarmHandover& handover = host.tier().handover();
  handover.set_waits(loop_.settings().tiering != TieringMode::kNo && self != nullptr &&
                     (self->unfit == Unfit::kNo || self->unfit == Unfit::kStopping));
  if (!handover.TakeNewRequest() || loop_.shared().forces_tiering) return;
  const uint64_t replicas = loop_.group().size() * hosts_.all().size();
  host.tier().warming().BeginHottest(
      EvictionOf(loop_.settings()).order,
      std::min(host.keyspace().tally().cold_bytes / 4, budget_ / replicas));
}

void Tiering::SetBehind(bool behind) {
  if (std::exchange(is_behind_, behind) != behind)
    loop_.shared().limits.checkpoints_behind += behind ? 1 : -1;
}

bool Tiering::Step() {
  Measure();
  const std::vector<PartitionHost*> hosts = Hosts();
  if (loop_.shared().forces_tiering) DropAll();
  bool has_dropped = false;
  for (PartitionHost* const& host : hosts) {
    const uint64_t excess = Excess(host->keyspace().tally().placed_bytes, PlacedBytesMax(*host));
    has_dropped = DropSome({&host, 1}, excess) != 0 || has_dropped;
  }
  if (has_dropped) return true;
  const auto own_share =
      static_cast<double>(own_.placed) / static_cast<double>(std::max<uint64_t>(node_.placed, 1));
  const auto excess = static_cast<double>(Excess(node_.resident, DropsAbove(budget_)));
  if (DropSome(hosts, static_cast<uint64_t>(own_share * excess)) != 0) {
    dropped_ms_ = loop_.monotonic_ms();
    return true;
  }
  // Partitions are served round robin, so that their reads overlap.
  for (size_t i = 0; i < hosts.size(); ++i) {
    PartitionHost& host = *hosts[++next_warmed_ % hosts.size()];
    if (WantsWarming(host) &&
        host.tier().warming().Step(loop_.settings().tiering == TieringMode::kNo))
      return true;
  }
  return false;
}

// Drops the least valuable eighth of a sample, but not much more than `bytes`. Returns the bytes.
uint64_t Tiering::DropSome(std::span<PartitionHost* const> hosts, uint64_t bytes) {
  uint64_t placed = 0;
  for (const PartitionHost* host : hosts) placed += host->keyspace().tally().placed_bytes;
  if (bytes == 0 || placed == 0) return 0;
  const storage::EvictionPolicy::Order order = EvictionOf(loop_.settings()).order;
  const size_t keys = std::clamp<size_t>(bytes / 256, 16, kSampleKeys);
  sample_.clear();
  for (PartitionHost* host : hosts) {
    const uint64_t own = host->keyspace().tally().placed_bytes;
    if (own != 0) host->keyspace().tier().Sample(keys * own / placed + 1, order, sample_);
  }
  const auto end = sample_.begin() + (std::ssize(sample_) + 7) / 8;
  std::ranges::partial_sort(sample_, end, {}, &storage::ValueTier::Candidate::worth);
  uint64_t dropped = 0;
  for (auto each = sample_.begin(); each != end && dropped < bytes; ++each) {
    dropped += each->item->value_bytes();
    storage::ValueTier::Drop(*each);
  }
  return dropped;
}

void Tiering::DropAll() {
  for (PartitionHost* host : Hosts()) host->keyspace().tier().DropAll();
}

}  // namespace server
