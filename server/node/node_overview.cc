#include "server/node/node_overview.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "server/call/access.h"
#include "server/node/shared_settings.h"
#include "server/platform/config/setting_table.h"
#include "server/platform/config/version.h"
#include "server/platform/io/process_memory.h"
#include "server/shard/memory/data_budget.h"
#include "server/shard/replicas/leadership.h"
#include "server/shard/shard.h"
#include "storage/disk/file.h"

namespace server {
namespace {

// Changes within this time make one event, such as the elections after a node's death.
constexpr uint64_t kFindEventsEveryMs = 500;

std::string ShownValue(const Setting& setting, const Settings& settings) {
  if (setting.name != "cluster-secret") return FormatValue(setting, settings);
  const std::string digits = DigitsOfSecret(settings);
  return digits.empty() ? "empty" : "the one with the hash " + digits;
}

overview::NodeFacts ShardFactsOf(Shard& shard) {
  overview::NodeFacts facts;
  facts.log_failing = shard.log().full() || shard.log().failed();
  facts.oldest_lock_ms = TransactionStatusOf(shard).locks.oldest_ms;
  for (const PartitionReport& report : ReportOf(shard, ReportKind::kPartitions).partitions) {
    PartitionHost* host = shard.hosts().Find(report.id);
    if (report.control || host == nullptr) continue;
    facts.save_failing = facts.save_failing || host->checkpoints().failed();
    const storage::Keyspace& keyspace = host->keyspace();
    uint64_t keys = 0;
    for (const int index : keyspace.databases_in_use())
      keys += keyspace.database(index).Visible().keys;
    facts.replicas.push_back(
        {report.id, report.loaded, report.voter, report.executed, keys, keyspace.full_bytes()});
  }
  return facts;
}

void AddShardFacts(const overview::NodeFacts& part, overview::NodeFacts& sum) {
  sum.log_failing = sum.log_failing || part.log_failing;
  sum.save_failing = sum.save_failing || part.save_failing;
  sum.oldest_lock_ms = std::max(sum.oldest_lock_ms, part.oldest_lock_ms);
  sum.replicas.insert(sum.replicas.end(), part.replicas.begin(), part.replicas.end());
}

// CONFIG RESETSTAT does not lower these counts.
overview::Sample ShardTotalsOf(Shard& shard) {
  const Histogram& times = shard.command_stats().reply_times();
  const ShardStats& stats = shard.stats();
  overview::Sample totals;
  totals.commands = stats.commands.total();
  totals.hits = stats.keyspace_hits.total();
  totals.misses = stats.keyspace_misses.total();
  totals.evictions = stats.evicted_keys.total();
  totals.data_bytes = stats.keyspace_bytes.get();
  for (size_t i = 0; i < Histogram::kBuckets; ++i) totals.latencies.push_back(times.count(i));
  return totals;
}

overview::BusyTimes BusyTimesOf(Shard& shard) {
  const ShardStats& stats = shard.stats();
  const auto& task_ns = shard.loop().background().usage().task_ns;
  return {.now_ms = shard.monotonic_ms(),
          .loop_ms = stats.loop_busy_ms.total(),
          .background_ms = std::reduce(task_ns.begin(), task_ns.end()) / 1'000'000,
          .io_threads_ms = stats.io_threads_busy_ms.total(),
          .io_threads = stats.io_threads.get()};
}

overview::Membership MembershipOf(RegistryNode::State state) {
  if (state == RegistryNode::State::kDraining) return overview::Membership::kDraining;
  if (state == RegistryNode::State::kDead) return overview::Membership::kDead;
  return state == RegistryNode::State::kActive ? overview::Membership::kActive
                                               : overview::Membership::kLeaving;
}

std::string WhyUnready(const http::ReadyVerdict& verdict) {
  const auto failed = std::ranges::find(verdict.checks, false, &http::ReadyCheck::ok);
  return verdict.ready ? "" : failed->reason;
}

template <typename Value>
std::optional<Value> Recorded(const NodeDefinitions& definitions, std::string_view name) {
  const Definition* definition = definitions.all()->Find(name);
  if (definition == nullptr) return std::nullopt;
  return overview::Unpack<Value>(definition->bytes);
}

void AddLosses(const Registry& registry, uint64_t acknowledged, overview::ClusterFacts& facts) {
  for (const auto& [partition, loss] : registry.healing.losses) {
    facts.newest_loss = std::max({facts.newest_loss, loss.emptied, loss.recovered, loss.tolerated});
    if (loss.emptied > acknowledged) {
      facts.losses.emptied.push_back(partition);
    } else if (loss.recovered > acknowledged) {
      facts.losses.recovered.push_back(partition);
    } else if (loss.tolerated > acknowledged) {
      facts.losses.tolerated.push_back(partition);
    }
  }
}

}  // namespace

void NodeOverview::Tick(uint64_t monotonic_ms) {
  sampler_.Tick(monotonic_ms);
  if (node_.status.stopping()) return;
  const auto now_ms = static_cast<uint64_t>(node_.shards[0].state().time.wall_ms);
  const uint64_t before_ms = std::exchange(ticked_ms_, now_ms);
  if (before_ms == 0) {
    started_ms_ = now_ms;
    node_.shards.shared().counters.usages.Sample(monotonic_ms);
    return;
  }
  if (now_ms / overview::kSampleMs != before_ms / overview::kSampleMs) {
    TakeSample(now_ms - now_ms % overview::kSampleMs);
    node_.shards.shared().counters.usages.Sample(monotonic_ms);
    WatchProgress();
  }
  // Changes before the finder's first state give no events, so that state must not wait.
  const bool has_begun =
      found_topology_ && (found_topology_->formed || !found_topology_->cluster_enabled);
  if (!has_begun || now_ms / kFindEventsEveryMs != before_ms / kFindEventsEveryMs)
    FindEvents(now_ms);
}

void NodeOverview::TakeSample(uint64_t time_ms) {
  const auto record = [this, time_ms](const std::vector<overview::Sample>& parts) {
    overview::Sample totals;
    for (const overview::Sample& part : parts) AddSample(part, totals);
    totals.time_ms = time_ms;
    totals.nodes = 1;
    totals.memory_bytes = ResidentBytes();
    totals.data_limit_bytes = DataBudget(node_.shards, node_.shards[0].settings());
    totals.clients = static_cast<uint64_t>(node_.shards.shared().clients.count());
    // The clock may have been set back.
    while (!samples_.empty() && samples_.back().time_ms >= time_ms) samples_.pop_back();
    samples_.push_back(SampleBetween(totals_, totals));
    totals_ = std::move(totals);
    if (samples_.size() > overview::kSamplesMax) samples_.pop_front();
  };
  node_.shards.Gather<overview::Sample>(0, ShardTotalsOf, record);
  node_.shards.Gather<overview::BusyTimes>(0, BusyTimesOf,
                                           std::bind_front(&overview::BusyWatch::Add, &busy_));
}

void NodeOverview::WatchProgress() {
  std::optional<uint64_t> rebalancing;
  const bool is_paused = node_.shards[0].settings().rebalance_max_moves == 0;
  if (!is_paused && DescribeCluster().rebalancing())
    rebalancing = node_.membership.registry_status().revision;
  pending_.Survey(rebalancing);
}

void NodeOverview::FindEvents(uint64_t now_ms) {
  if (!node_.definitions.known()) return;
  const TopologyPtr& topology = node_.shards[0].state().topology;
  const RegistryStatus registry = node_.membership.registry_status();
  const uint64_t version = (registry.revision + node_.definitions.revision()) << 8 |
                           static_cast<uint64_t>(registry.healing.state);
  if (topology == found_topology_ && version == found_version_) return;
  found_topology_ = topology;
  found_version_ = version;
  for (overview::Event& event : finder_.Next(topology, RegistryFacts())) {
    event.time_ms = now_ms;
    events_.push_front(std::move(event));
    if (events_.size() > overview::kEventsMax) events_.pop_back();
  }
}

void NodeOverview::Answer(const overview::Question& question,
                          const std::function<void(std::string)>& done) {
  if (question.topic == overview::Question::kHistory) {
    const auto first =
        std::ranges::upper_bound(samples_, question.number, {}, &overview::Sample::time_ms);
    return done(overview::Pack(std::vector<overview::Sample>(first, samples_.end())));
  }
  if (question.topic == overview::Question::kEvents) {
    const auto count = static_cast<int64_t>(std::min<uint64_t>(question.number, events_.size()));
    return done(overview::Pack(
        overview::NodeEventList{started_ms_, {events_.begin(), events_.begin() + count}}));
  }
  if (question.topic == overview::Question::kHandOver) {
    HandOverFor(question);
    return done("");
  }
  ReportStatus(done);
}

void NodeOverview::ReportStatus(const std::function<void(std::string)>& done) {
  node_.probes.AskShards(ReportKind::kPartitions, [this, done](const Probes::Reports& reports) {
    const std::string why_unready = WhyUnready(node_.probes.Judge(node_.probes.FactsOf(reports)));
    node_.shards.Gather<overview::NodeFacts>(
        0, ShardFactsOf, [this, done, why_unready](const std::vector<overview::NodeFacts>& parts) {
          overview::NodeFacts facts = ProcessFacts();
          facts.why_unready = why_unready;
          for (const overview::NodeFacts& part : parts) AddShardFacts(part, facts);
          done(overview::Pack(facts));
        });
  });
}

overview::NodeFacts NodeOverview::ProcessFacts() const {
  const ShardGroup& shards = node_.shards;
  const Settings& settings = shards[0].settings();
  const NodeSummary summary = node_.status.Summary();
  overview::NodeFacts facts;
  facts.version = kVersion;
  facts.http_port = static_cast<uint64_t>(settings.http_port);
  facts.uptime_s = static_cast<uint64_t>(std::max<int64_t>(summary.uptime_s, 0));
  facts.loading = shards[0].state().loading();
  facts.stopping = node_.status.stopping();
  facts.memory_bytes = ResidentBytes();
  facts.memory_limit_bytes = settings.process_bytes_max();
  facts.tasks = pending_.all();
  facts.data_does_not_fit = !shards[0].state().counters.shortages.FirstCause().empty();
  facts.data_bytes = shards.Sum(&ShardStats::keyspace_bytes);
  facts.data_limit_bytes = DataBudget(shards, settings);
  facts.unreadable_keys = SumOverShards(shards, &ShardMemory::unreadable_keys);
  facts.tiering = NameOf(settings.tiering);
  facts.tiering_limit_bytes = shards.shared().memory.tier_disk_max / 3 * 2;
  facts.hits = shards.Sum(&ShardStats::keyspace_hits);
  facts.misses = shards.Sum(&ShardStats::keyspace_misses);
  facts.disk_hits = SumOverShards(shards, &ShardMemory::disk_hits);
  for (const std::string_view name : overview::kCommonSettings)
    facts.common_settings.push_back(ShownValue(*FindSetting(name), settings));
  facts.lacks_password = !NeedsPassword(*shards[0].state().users);
  facts.time_ms = static_cast<uint64_t>(shards[0].state().time.wall_ms);
  facts.evicts = settings.maxmemory_policy != MaxmemoryPolicy::kNoEviction;
  const bool uses_disk =
      settings.appendonly || !settings.save.empty() || settings.tiering != TieringMode::kNo;
  if (uses_disk) {
    const auto space = storage::SystemDisk().Space(settings.dir).value_or(storage::DiskSpace());
    facts.disk_free_bytes = space.available_bytes;
    // As in df, the blocks that are reserved for root do not count.
    facts.disk_bytes = space.capacity_bytes - space.free_bytes + space.available_bytes;
  }
  facts.clients = static_cast<uint64_t>(shards.shared().clients.count());
  facts.clients_max = static_cast<uint64_t>(shards.shared().clients.count_max());
  facts.commands_per_second = sampler_.Read().commands_per_second;
  facts.busy = busy_.facts();
  // A node without replicas has nothing to save, so no later save could end the finding.
  const Topology& topology = *shards[0].state().topology;
  const auto is_here = [&topology](const PartitionPlacement& placement) {
    return std::ranges::count(placement.replicas, topology.self) != 0;
  };
  facts.save_failing =
      summary.saves.file_failed &&
      (!settings.cluster_enabled || std::ranges::any_of(topology.partitions, is_here));
  facts.replicas_differ = shards.Sum(&ShardStats::verify_mismatches) != 0;
  facts.master_link_down =
      !settings.cluster_enabled && settings.replicaof && !shards.shared().counters.master_link_up;
  facts.standby_state = std::to_underlying(shards.shared().counters.standby_state.load());
  facts.standby_until_ms = shards.shared().counters.standby_until / 1000;
  facts.certificate_expires_s = static_cast<uint64_t>(summary.certificate_expires_s);
  facts.master_service_failing = summary.master_service_failing;
  return facts;
}

// Every node holds the partitions back, because each new leader would return them by itself.
void NodeOverview::HandOverFor(const overview::Question& question) const {
  Cluster* cluster = node_.membership.cluster();
  if (cluster == nullptr) return;
  std::optional<uint32_t> only;
  if (!question.partitions.empty()) only = static_cast<uint32_t>(question.partitions.front());
  const raft::NodeId successor = question.successor;
  const uint64_t until_ms = node_.shards[0].monotonic_ms() + question.number * 1000;
  for (const ClusterNode& node : node_.shards[0].state().topology->nodes) {
    if (successor == raft::kNobody ? node.id == question.node : node.id != successor)
      cluster->balancer().Withhold(node.id, only, until_ms);
  }
  if (question.node != cluster->nodes().self().id) return;
  for (const auto& each : node_.shards) {
    // The mailbox keeps the transfer out of the command that is running now.
    each->Post([&shard = *each, only, successor] {
      if (only && successor != raft::kNobody)
        return (void)TransferLeadership(shard.hosts(), *only, successor);
      for (const auto& host : shard.hosts().all()) {
        if (only && host->id() != *only) continue;
        HandOver(shard.hosts(), *host, *shard.state().topology, /*prefer_fit=*/false);
      }
    });
  }
}

overview::Gauges NodeOverview::ReadGauges() const {
  const overview::ClusterFacts facts = RegistryFacts();
  return {facts.backup, facts.continuous_backups, facts.losses, pending_.all()};
}

overview::ClusterFacts NodeOverview::RegistryFacts() const {
  overview::ClusterFacts facts;
  facts.own_id = node_.status.Summary().id;
  facts.backup = Recorded<overview::Backup>(node_.definitions, overview::kBackupDefinition);
  facts.continuous_backups = overview::ContinuousBackupsIn(*node_.definitions.all());
  const Registry* registry = node_.membership.registry();
  if (registry == nullptr) return facts;
  const auto acknowledged =
      Recorded<uint64_t>(node_.definitions, overview::kAcknowledgedDefinition);
  AddLosses(*registry, acknowledged.value_or(0), facts);
  facts.peers_unprotected = node_.membership.access().IsUnprotected();
  facts.replication_factor = registry->replication_factor;
  facts.partitions_auto = registry->sizing.automatic;
  facts.healing = node_.membership.registry_status().healing;
  for (const RegistryNode& node : registry->nodes) {
    if (node.state != RegistryNode::State::kRemoved)
      facts.members[node.id()] = MembershipOf(node.state);
  }
  return facts;
}

overview::ClusterFacts NodeOverview::DescribeCluster() const {
  overview::ClusterFacts facts = RegistryFacts();
  if (node_.membership.registry() == nullptr) return facts;
  // A node without replicas in the placement may still be a voter that its groups need.
  for (const RegistryNode& node : node_.membership.registry()->nodes) {
    if (node.state == RegistryNode::State::kDraining &&
        node_.membership.cluster()->IsDrained(node.name) == Cluster::Drained::kYes)
      facts.members[node.id()] = overview::Membership::kDrained;
  }
  const RebalanceProgress replicas = node_.membership.cluster()->Progress();
  facts.replicas_to_move = replicas.to_move;
  facts.replicas_to_drop = replicas.to_drop;
  for (const RebalanceProgress::Move& move : replicas.moving) facts.moving.insert(move.partition);
  const ResizeProgress& slots = node_.membership.cluster()->SlotProgress();
  facts.partitions_wanted = slots.wanted_partitions;
  facts.slot_moves = slots.slot_moves;
  facts.waiting = slots.waiting;
  return facts;
}

}  // namespace server
