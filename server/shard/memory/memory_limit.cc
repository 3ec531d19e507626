#include "server/shard/memory/memory_limit.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/clock.h"
#include "server/cluster/memory/memory_level.h"
#include "server/shard/memory/data_budget.h"
#include "server/shard/memory/replica_room.h"
#include "server/shard/shard.h"
#include "server/shard/tiering/tiering.h"

namespace server {
namespace {

constexpr uint64_t kEvictionPerCommandNs = 500'000;

// True if one command has taken the partition far beyond its limit.
bool IsFarOver(const Partition& partition, uint64_t limit, const PartitionPlan& plan) {
  const uint64_t bytes = partition.keyspace().charged_bytes();
  return bytes > limit && bytes - limit > static_cast<uint64_t>(plan.reserve / 4);
}

// Whether the budget comes from maxmemory, and not from the limit of a process. Peers round it.
bool IsMaxmemory(uint64_t budget, const Settings& settings) {
  const auto maxmemory = static_cast<uint64_t>(settings.maxmemory);
  return maxmemory != 0 && budget >= maxmemory - maxmemory / 32;
}

// A write that waits for room lowers the budget, and must not be refused because of that.
uint64_t StorableHere(ShardLoop& loop) {
  const uint64_t budget = DataBudget(loop.group(), loop.settings());
  const NodeMemory& memory = loop.shared().memory;
  return budget == memory.data_budget ? std::max(budget, memory.key_part.load()) : budget;
}

uint64_t StorableOnAllNodes(ShardLoop& loop) {
  const uint64_t own = StorableHere(loop);
  uint64_t least = own == 0 ? UINT64_MAX : own;
  const Topology& topology = *loop.state().topology;
  for (const ClusterNode& node : topology.nodes) {
    const auto peer = node.id != topology.self ? loop.shared().memory_board.Peer(node.id) : nullptr;
    if (peer && peer->budget != 0) least = std::min(least, peer->budget);
  }
  return least;
}

}  // namespace

MemoryLimit::MemoryLimit(ShardLoop& loop, HostTable& hosts, ShardOwner& node)
    : loop_(loop), hosts_(hosts), node_(node) {
  loop.background().SetStep(BackgroundTask::kEviction,
                            [this](uint64_t) { return Evict(BackgroundScheduler::kStepNs); });
}

void MemoryLimit::OnOpened(PartitionHost& host) {
  AccountOf(host) = {};
  Eviction& eviction = host.partition().eviction();
  eviction.set_on_limit([this, &host] { OnLimitReached(host); });
  host.keyspace().set_rates(TierRatesOf(loop_, host, FixedLimitOf(host)));
  // With a limit of 0, the first write asks for a plan.
  eviction.SetAllowance({.bytes_max = UsesPlan() ? 0 : FixedLimitOf(host)});
}

void MemoryLimit::Tick() {
  // A plan takes time in proportion to the number of partitions.
  const uint64_t interval_ms = tight_ ? loop_.state().partitions() / 16 : 100;
  const bool is_due = loop_.monotonic_ms() - shared_ms_ >= std::min<uint64_t>(interval_ms, 100);
  const bool has_new_work = limited_ && own_.work_bytes < loop_.shared().memory.work_bytes;
  if (is_due || has_new_work || full_ || exhausted_ != IsExhausted() ||
      (limited_ && !loop_.state().clustered()))
    Share();
  if (Evict(/*duration_ns=*/0)) loop_.background().Wake(BackgroundTask::kEviction);
}

void MemoryLimit::Share() {
  SetAllowances();
  // Clients of the other threads cannot ask these partitions while they queue a transaction.
  const bool full = limited_ && loop_.state().clustered() && loop_.state().shards > 1 &&
                    loop_.settings().maxmemory_policy == MaxmemoryPolicy::kNoEviction &&
                    std::ranges::any_of(hosts_.all(), [this](const auto& host) {
                      return HasSlots(*host) && host->partition().serving() &&
                             (UsesPlan() ? AccountOf(*host).plan.hopeless
                                         : host->partition().eviction().over_memory());
                    });
  if (std::exchange(full_, full) != full) loop_.state().counters.shards_full += full ? 1 : -1;
}

void MemoryLimit::SetAllowances() {
  const ShardState& state = loop_.state();
  shared_ms_ = loop_.monotonic_ms();
  const bool was_limited = limited_;
  limited_ = DataBudget(loop_.group(), loop_.settings()) != 0 ||
             std::ranges::any_of(state.topology->nodes,
                                 [](const ClusterNode& node) { return node.memory_level != 0; });
  if (limited_ || loop_.access_clock().kind == storage::AccessClock::Kind::kDensity) CountKeys();
  if (state.clustered() && own_.feeds_redis != (loop_.shared().memory.change_streams != 0))
    Report();
  if (!limited_ && !was_limited) return;
  exhausted_ = limited_ && IsExhausted();  // The pressure may outlast a removed limit.
  const uint64_t budget =
      state.settings->replicaof ? 0 : DataBudget(loop_.group(), loop_.settings());
  const uint64_t storable = budget == 0 ? 0 : StorableHere(loop_);
  for (const auto& host : hosts_.all()) {
    if (!HasSlots(*host)) continue;
    host->keyspace().set_rates(
        TierRatesOf(loop_, *host, UsesPlan() ? budget : FixedLimitOf(*host)));
    host->partition().eviction().set_budget(storable);
    host->partition().eviction().set_exhausted(exhausted_);
  }
  if (state.clustered()) Report();
  // Without a limit this shard has reported no sizes, so the others have planned without them.
  if (UsesPlan() && !was_limited) WakeOtherShards();
  if (UsesPlan()) return Plan(nullptr);
  tight_ = false;
  for (const auto& host : hosts_.all()) {
    if (!HasSlots(*host)) continue;
    AccountOf(*host).plan = {};
    const uint64_t limit = FixedLimitOf(*host);
    const uint64_t free_bytes = limit - std::min(limit, host->keyspace().charged_bytes());
    host->partition().eviction().SetAllowance(
        {.bytes_max = limit,
         .growth_max = GrowthMax(limit, free_bytes),
         .restored_bytes_max = limit == UINT64_MAX ? limit : limit + RestoreMarginOf(limit),
         .reserve = ReserveOf(/*bytes=*/0, /*room=*/limit, limit)});
  }
}

bool MemoryLimit::IsExhausted() const {
  return loop_.shared().memory.pressure == MemoryPressure::kExhausted;
}

// Takes the figures of the fullest node with a replica. As in Redis, one command may exceed
// maxmemory. A store's command must not take the pool, because nothing would return it.
uint64_t MemoryLimit::GrowthMax(uint64_t budget, uint64_t free_bytes) const {
  const Settings& settings = loop_.settings();
  if (budget == UINT64_MAX || IsMaxmemory(budget, settings)) return UINT64_MAX;
  if (settings.maxmemory_policy == MaxmemoryPolicy::kNoEviction &&
      settings.tiering != TieringMode::kYes)
    return free_bytes + MemoryParts::Of(budget, /*pool=*/0).overfill();
  // This node's own reservation is more exact, so the bound is for smaller peers.
  return loop_.state().clustered() ? std::max(budget, StorableOnAllNodes(loop_)) : UINT64_MAX;
}

// For a partition of `bytes`, whose fullest node has that much room within its budget. Any one of
// the node's partitions may take the room below the reserve, but each has its part of the reserve.
ReserveBounds MemoryLimit::ReserveOf(uint64_t bytes, uint64_t room, uint64_t budget) const {
  const Settings& settings = loop_.settings();
  if (settings.maxmemory_policy != MaxmemoryPolicy::kNoEviction || budget == UINT64_MAX) return {};
  const uint64_t partitions = UsesPlan() ? std::max<uint64_t>(own_.replicas.size(), 1) : 1;
  const uint64_t size = ReserveBounds::SizeOf(budget);
  const uint64_t end = bytes + Excess(room, size) + std::min(room, size) / partitions;
  return {.begin = Excess(end, size / partitions),
          .end = end,
          .partitions = partitions,
          .limits_groups = !IsMaxmemory(budget, settings)};
}

bool MemoryLimit::UsesPlan() const {
  const ShardState& state = loop_.state();
  return limited_ && state.clustered() && state.partition_map.groups() > 1 &&
         !state.settings->replicaof;
}

uint64_t MemoryLimit::FixedLimitOf(const PartitionHost& host) const {
  const ShardState& state = loop_.state();
  if (state.settings->replicaof) return UINT64_MAX;  // The master evicts.
  const uint64_t budget = DataBudget(loop_.group(), loop_.settings());
  uint64_t least = budget == 0 ? UINT64_MAX : budget;
  if (!state.clustered() || !host.partition().started()) return least;
  const Topology& topology = *state.topology;
  // The levels in the topology lag behind a change of maxmemory.
  const auto level_of = [&](const ClusterNode& node) -> uint64_t {
    const auto peer = loop_.shared().memory_board.Peer(node.id);
    const uint64_t announced = peer ? peer->budget : 0;
    const uint64_t its = node.id == topology.self ? budget : announced;
    return its == 0 ? 0 : RoundedMemoryLevel(its, node.memory_level);
  };
  const raft::Configuration& members = host.core().configuration();
  // A store that refused writes would not make its data fit on a follower that has given up. With
  // tiering, a follower also counts as short while it only repairs its files.
  const auto is_short = [&](raft::NodeId id) { return host.shortage().IsFollowerShort(id); };
  const bool skips_short =
      state.settings->tiering == TieringMode::kNo &&
      state.settings->maxmemory_policy == MaxmemoryPolicy::kNoEviction &&
      2 * std::ranges::count_if(members.voters, is_short) < std::ssize(members.voters);
  for (const auto* ids : {&members.voters, &members.outgoing, &members.learners}) {
    for (const raft::NodeId id : *ids) {
      if (skips_short && is_short(id)) continue;
      const ClusterNode* node = topology.Find(NodeOf(id));
      const uint64_t level = node != nullptr ? level_of(*node) : 0;
      if (level != 0) least = std::min(least, level);
    }
  }
  return least;
}

MemoryLimit::Account& MemoryLimit::AccountOf(const PartitionHost& host) {
  if (host.id() >= accounts_.size()) accounts_.resize(host.id() + 1);
  return accounts_[host.id()];
}

void MemoryLimit::CountKeys() {
  storage::HitDensity::Population population;
  if (loop_.access_clock().kind == storage::AccessClock::Kind::kDensity) {
    for (const auto& host : hosts_.all()) {
      if (!HasSlots(*host)) continue;
      const size_t keys = host->keyspace().size();
      population.keys += keys;
      if (!host->partition().serving()) continue;
      population.led_keys += keys;
      population.led_bytes += host->keyspace().full_bytes();
    }
  }
  loop_.hit_density().SetPopulation(population);
  loop_.hit_density().SetTime(loop_.monotonic_ms());
}

// Keys also cool while nothing happens to their partition. Those surveys pause while no partition
// changes its size, so that an idle node has nothing new to announce.
void MemoryLimit::Report() {
  constexpr uint64_t kSurveyIntervalMs = 500;
  const uint64_t now_ms = loop_.monotonic_ms();
  size_t refreshes_left = now_ms - changed_ms_ <= 2 * kSurveyIntervalMs ? 32 : 0;
  std::vector<ReplicaMemory> replicas;
  for (const auto& host : hosts_.all()) {
    if (!limited_ || !HasSlots(*host)) continue;
    Partition& partition = host->partition();
    Account& account = AccountOf(*host);
    ReplicaMemory& surveyed = account.surveyed;
    const uint64_t bytes = partition.keyspace().charged_bytes();
    const uint64_t moved = std::max(bytes, surveyed.bytes) - std::min(bytes, surveyed.bytes);
    const bool refreshes = refreshes_left > 0 && now_ms - account.surveyed_ms >= kSurveyIntervalMs;
    if (refreshes) --refreshes_left;
    if (refreshes || moved > bytes / 16 || surveyed.leads != partition.serving() ||
        partition.eviction().survey_is_outdated()) {
      surveyed = {host->id(), partition.serving(), bytes, partition.eviction().Survey()};
      account.surveyed_ms = now_ms;
    }
    replicas.push_back({host->id(), surveyed.leads, bytes, surveyed.layers});
  }
  MemoryBoard& board = loop_.shared().memory_board;
  board.SetShard(loop_.index(), std::move(replicas));
  own_ = OwnMemoryShares(loop_);
  uint64_t bytes = own_.budget;
  for (const ReplicaMemory& replica : own_.replicas) bytes += replica.bytes;
  if (std::exchange(reported_bytes_, bytes) != bytes) changed_ms_ = now_ms;
  if (loop_.index() == 0) node_.OnMemory(own_);
}

void MemoryLimit::Plan(const PartitionHost* asker) {
  const Topology& topology = *loop_.state().topology;
  std::vector<std::shared_ptr<const MemoryShares>> peers;
  std::vector<const MemoryShares*> nodes = {&own_};
  for (const ClusterNode& node : topology.nodes) {
    if (node.id == topology.self || !node.connected) continue;
    if (auto shares = loop_.shared().memory_board.Peer(node.id))
      nodes.push_back(peers.emplace_back(std::move(shares)).get());
  }
  const std::vector<PartitionPlan> plans = PlanMemory(
      nodes, loop_.state().partition_map.groups(), loop_.settings().tiering == TieringMode::kYes);
  tight_ = std::ranges::any_of(
      plans, [](const PartitionPlan& plan) { return plan.room < 16 * plan.reserve; });
  uint64_t least_budget = UINT64_MAX;
  for (const MemoryShares* node : nodes) {
    if (node->budget != 0) least_budget = std::min(least_budget, node->budget);
  }
  PaceCuts(plans, least_budget);
  for (const auto& host : hosts_.all()) {
    if (host->id() < plans.size()) Apply(plans[host->id()], *host, host.get() == asker);
  }
}

// After a budget has dropped, all leaders evict at once, and each learns late what the others have
// freed. It would free that too. So each makes half of its cut, and then waits for their reports.
void MemoryLimit::PaceCuts(const std::vector<PartitionPlan>& plans, uint64_t least_budget) {
  constexpr uint64_t kStepMs = 150;
  const uint64_t now_ms = loop_.monotonic_ms();
  const bool has_dropped = least_budget < std::exchange(least_budget_, least_budget) / 32 * 31;
  if (!has_dropped && (step_ends_ms_ == 0 || now_ms < step_ends_ms_)) return;
  const bool paces = has_dropped || std::ranges::any_of(plans, [](const PartitionPlan& plan) {
                       return plan.room < 0;
                     });
  step_ends_ms_ = paces ? now_ms + kStepMs : 0;
  for (const auto& host : hosts_.all()) {
    if (host->id() >= plans.size()) continue;
    const uint64_t bytes = host->keyspace().charged_bytes();
    AccountOf(*host).bytes_min = paces ? bytes - std::min(bytes, plans[host->id()].cut / 2) : 0;
  }
}

// While a node has no room, its partitions must not grow: each write evicts from its own partition.
// One large value is exempt, because it would evict its partition and then itself.
void MemoryLimit::Apply(const PartitionPlan& plan, PartitionHost& host, bool has_asked) {
  Partition& partition = host.partition();
  Account& account = AccountOf(host);
  account.plan = plan;
  const uint64_t bytes = partition.keyspace().charged_bytes();
  const uint64_t before = partition.eviction().allowance().bytes_max;
  // The budget of a process always has room for some keys. If any key may be evicted, a plan that
  // finds too few has outdated surveys.
  const bool finds_room =
      loop_.settings().maxmemory == 0 && partition.eviction().policy().evicts_any();
  uint64_t limit = bytes;
  if (plan.growth == UINT64_MAX) {
    limit = UINT64_MAX;
  } else if (plan.hopeless && !finds_room) {
    limit = 0;
  } else if (plan.room > 0 || before == 0 || !partition.serving()) {
    account.overdrawn = false;
    limit += plan.growth + (has_asked && plan.room > 0 ? static_cast<uint64_t>(plan.room) / 4 : 0);
  } else if (!IsFarOver(partition, before, plan) || std::exchange(account.overdrawn, true)) {
    limit = std::min(before, bytes);
  }
  const int64_t restorable =
      std::min(plan.room, plan.reserve) + static_cast<int64_t>(RestoreMarginOf(least_budget_));
  // Many partitions must not each take the whole margin before the next plan.
  const uint64_t sharers = 1 + own_.replicas.size() / 4;
  const auto room = static_cast<uint64_t>(std::max<int64_t>(plan.room, 0));
  const uint64_t cut = std::min(plan.cut, bytes - std::min(bytes, account.bytes_min));
  partition.eviction().SetAllowance(
      {.bytes_max = limit,
       .cut = cut,
       .others_make_room = plan.restores_reserve || finds_room,
       .growth_max = GrowthMax(least_budget_, room),
       .restored_bytes_max = std::max(
           limit, bytes + static_cast<uint64_t>(std::max<int64_t>(restorable, 0)) / sharers),
       .reserve = ReserveOf(bytes, room, least_budget_)});
}

// Lets a partition grow at the cost of colder ones, as fast as its clients write.
void MemoryLimit::OnLimitReached(PartitionHost& host) {
  Partition& partition = host.partition();
  const uint64_t limit = partition.eviction().allowance().bytes_max;
  if (!UsesPlan()) {
    if (limit == 0) Share();  // It is left from a plan, or from OnOpened.
    return;
  }
  const Account& account = AccountOf(host);
  const bool may_overdraw =
      !account.plan.hopeless && !account.overdrawn && IsFarOver(partition, limit, account.plan);
  if (account.plan.room <= account.plan.reserve / 4 && !may_overdraw) return;
  Report();
  Plan(&host);
  if (!tight_) return;
  Evict(kEvictionPerCommandNs);
  // Other threads plan in every tick. They are woken only if that has not been enough.
  if (AccountOf(host).plan.room <= AccountOf(host).plan.reserve * 3 / 4) WakeOtherShards();
}

void MemoryLimit::WakeOtherShards() {
  for (const auto& shard : loop_.group()) {
    if (shard->index() == loop_.index() || shard->maintenance().memory().woken_.exchange(true))
      continue;
    shard->Post([&memory = shard->maintenance().memory()] {
      memory.woken_ = false;
      memory.Share();
      memory.Evict(kEvictionPerCommandNs);
    });
  }
}

bool MemoryLimit::Evict(uint64_t duration_ns) {
  if (loop_.state().pause.active()) return false;
  if (!limited_) {
    loop_.stats().over_memory.Set(0);
    return false;
  }
  const uint64_t deadline_ns = base::ReadMonotonicNs() + duration_ns;
  const bool uses_plan = UsesPlan();
  bool still_over = false;
  bool is_unfinished = false;
  for (const auto& host : hosts_.all()) {
    Partition& partition = host->partition();
    if (!HasSlots(*host) || !partition.serving() || partition.execution().running() != nullptr)
      continue;
    Eviction& eviction = partition.eviction();
    const auto has_work = [&] {
      return uses_plan ? eviction.allowance().cut != 0 : eviction.over_memory();
    };
    if (has_work()) hosts_.Activate(*host);
    while (has_work() && base::ReadMonotonicNs() < deadline_ns &&
           (uses_plan ? eviction.CutSome() : eviction.EvictSome())) {
    }
    is_unfinished = is_unfinished || has_work();
    still_over = still_over || has_work() || AccountOf(*host).plan.room < 0;
  }
  // A full cache has some work in most ticks. That counts as an excess only if a step has left it.
  if (duration_ns != 0 || !is_unfinished) loop_.stats().over_memory.Set(still_over ? 1 : 0);
  return is_unfinished && base::ReadMonotonicNs() >= deadline_ns;
}

}  // namespace server
