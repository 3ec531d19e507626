#include "tests/simulation/cluster/node_machine.h"

#include <algorithm>

#include "server/node/node.h"
#include "server/shard/memory/work_pool.h"
#include "server/shard/replicas/leadership.h"
#include "server/shard/shard.h"
#include "server/shard/shard_group.h"
#include "storage/tier/dictionary.h"
#include "tests/simulation/simulated_disk.h"
#include "tests/simulation/uncounted.h"

namespace sim {
namespace {

std::string PodOf(Seat seat) { return "node-" + std::to_string(seat - 1); }
constexpr const char* kService = "nodes.test";

const server::WorkPool& BudgetOf(server::Shard& shard) {
  return shard.group().shared().memory.pool;
}

SettingTexts ClusterSettingsOf(const Plan& plan, Seat seat) {
  SettingTexts settings = {{"cluster-port", std::to_string(kPeerPort)},
                           {"election-timeout-ms", std::to_string(plan.election_timeout_ms)},
                           {"cluster-view", plan.Has("one-redis") ? "one-redis"
                                            : plan.forwards()     ? "forwarding"
                                                                  : "redis-cluster"},
                           {"replication-factor", std::to_string(plan.replicas)}};
  if (plan.Has("growth")) {
    settings["cluster-allow-join"] = "yes";
    if (seat > 1)
      settings["cluster-join"] = Address{IpOf(1)}.host() + ":" + std::to_string(kPortBase + 1);
    return settings;
  }
  settings["cluster-enabled"] = "yes";
  settings["partitions"] = std::to_string(plan.partitions);
  settings["bootstrap-expect"] = std::to_string(plan.nodes);
  if (plan.Has("dns")) {
    settings.insert(
        {{"discovery", "dns"}, {"discovery-dns-service", kService}, {"pod-name", PodOf(seat)}});
    return settings;
  }
  for (Seat each = 1; each <= plan.nodes; ++each)
    settings["seeds"] +=
        (each > 1 ? "," : "") + Address{IpOf(each)}.host() + ":" + std::to_string(kPeerPort);
  return settings;
}

// Earlier sources win. The own setting `cluster-enabled no` makes a single server.
std::vector<std::string> ArgumentsOf(const Plan& plan, Seat seat, SettingTexts settings) {
  const bool is_single = plan.Has("single") || (settings.contains("cluster-enabled") &&
                                                settings["cluster-enabled"] == "no");
  settings.insert(plan.settings.begin(), plan.settings.end());
  if (!is_single) settings.merge(ClusterSettingsOf(plan, seat));
  settings.insert({{"dir", "/data"},
                   {"bind", "*"},
                   {"protected-mode", "no"},
                   {"port", std::to_string(kPortBase + seat)},
                   {"http-port", std::to_string(kHttpPort)},
                   {"profile", plan.Has("cache") ? "cache" : "store"},
                   {"appendonly", plan.logged ? "yes" : "no"},
                   {"appendfsync", plan.synced ? "always" : "everysec"}});
  std::vector<std::string> arguments;
  for (const auto& [name, value] : settings) {
    if (!value.empty()) arguments.insert(arguments.end(), {"--" + name, value});
  }
  return arguments;
}

template <typename Number>
void Lower(Number& limit, uint64_t to) {
  limit = std::min(limit, static_cast<Number>(to));
}

uint64_t ErrorsOf(const DiskFaultCounts& counts) {
  return counts.no_space + counts.write_errors + counts.sync_errors + counts.read_errors;
}

}  // namespace

NodeMachine::NodeMachine(Stage& stage, Seat seat, const std::vector<NodeObserver*>& observers)
    : Machine(stage, seat, stage.plan.hardware), stage_(stage), observers_(observers) {
  // All nodes and runs share a thread, whose buffer would otherwise count for the first user.
  storage::Dictionary::Make("", nullptr)
      ->CompressedBytesOf(std::string(storage::CompressedValue::kPlainBytesMax, 'x'));
}

// What server/main.cc does, without the parts that concern a terminal.
int NodeMachine::Main() {
  errors_at_start_ = ErrorsOf(disk().counts());
  stage_.Within(2 * kSecond, [this] {
    if (seat() <= stage_.plan.nodes)
      stage_.dns.hosts[PodOf(seat()) + "." + kService] = {ip(), kPeerPort};
  });
  server::Growth growth;
  auto config = server::Config::Load({.arguments = ArgumentsOf(stage_.plan, seat(), settings)},
                                     {.recall = std::bind_front(&server::Growth::Recall, &growth),
                                      .ask = std::bind_front(&server::Growth::Prepare, &growth)});
  if (!config) {
    OnLogged(/*is_error=*/true, config.error().what);
    return 1;
  }
  Lower(const_cast<server::Settings&>(config->settings()).wal_segment_size,
        stage_.plan.limits.segment_bytes);
  if (!disk().MakeDirectory(config->settings().dir)) return 1;
  server::Node node(std::move(*config), this);
  return node.Open(growth) ? node.Run() : 1;
}

void NodeMachine::OnEnded(std::optional<int> exit_code) {
  registry_.reset();
  replicas_.clear();
  shards_.clear();
  const bool has_cause = disk_damaged || ErrorsOf(disk().counts()) != errors_at_start_;
  if (exit_code.value_or(0) != 0 && !has_cause) stage_.Violation("fails with a sound disk", seat());
  for (NodeObserver* observer : observers_) observer->OnEnded(*this);
}

uint64_t NodeMachine::ReservedBytes() const {
  return shards_.empty() ? 0 : BudgetOf(*shards_[0]).totals().held;
}

void NodeMachine::OnLogged(bool is_error, const std::string& line) {
  log_ += line + "\n";
  Note(is_error ? "ERROR " + line : line);
  if (line.find("has all its keys again") != std::string::npos)
    world().Count("raft: deposed leaders restored");
  if (line.find("cannot fetch what it has taken back") != std::string::npos)
    world().Count("raft: deposed leaders given up");
  const bool is_sound = !disk_damaged && stage_.plan.keeps_data && stage_.plan.logged;
  if (is_error && is_sound && line.starts_with("partition ") && !line.ends_with("(simulated)"))
    stage_.Violation("on a sound disk: " + line, seat());
}

const WatchedReplica* NodeMachine::replica(uint32_t partition) const {
  const auto found = replicas_.find(partition);
  return found == replicas_.end() ? nullptr : &found->second;
}

bool NodeMachine::Leads(uint32_t partition) const {
  const WatchedReplica* own = replica(partition);
  return own != nullptr && own->host->partition().serving();
}

bool NodeMachine::OwesReplies() const {
  return std::ranges::any_of(shards_,
                             [](server::Shard* shard) { return shard->clients().OweReplies(); });
}

void NodeMachine::Post(uint32_t shard, std::function<void()> task) {
  const auto found = std::ranges::find(shards_, shard, &server::Shard::index);
  if (found != shards_.end()) (*found)->Post(std::move(task));
}

void NodeMachine::Submit(uint32_t shard, uint32_t partition, const server::Deferred& step) {
  if (shards_.empty()) return;
  Post(shard, [=, &group = shards_[0]->group()] { group[shard].router().Submit(partition, step); });
}

void NodeMachine::TransferLeadership(uint32_t partition, raft::NodeId to) {
  if (!Leads(partition) || to == self_) return;
  server::Shard* shard = replica(partition)->shard;
  shard->Post([=] { server::TransferLeadership(shard->hosts(), partition, to); });
}

void NodeMachine::StartCheckpoint(uint32_t partition) {
  if (replica(partition) == nullptr) return;
  server::Shard* shard = replica(partition)->shard;
  shard->Post([=] {
    server::PartitionHost* host = shard->hosts().Find(partition);
    if (host != nullptr && host->checkpoints().Start()) shard->hosts().Activate(*host);
  });
}

void NodeMachine::Adjust(server::HostOptions& options) {
  const Limits& limits = stage_.plan.limits;
  raft::Core::Options& core = options.partition.raft;
  Lower(options.kept_log_bytes, limits.kept_log_bytes);
  Lower(options.held_log_bytes_max, limits.held_log_bytes);
  Lower(options.snapshot_chunk_bytes, limits.snapshot_chunk_bytes);
  Lower(options.slot_slice_bytes, limits.slot_slice_bytes);
  Lower(core.window_bytes_max, limits.window_bytes);
  Lower(core.uncommitted_bytes_max, limits.uncommitted_bytes);
  Lower(core.catch_up_bytes_max, limits.catch_up_bytes);
  Lower(core.append_bytes_max, limits.append_bytes);
  Lower(options.partition.full_entry_bytes, limits.append_bytes);
  // The registry may have changed again by the time that a shard opens the replica.
  if (const auto* group = registry_ ? registry_->PlacementOf(options.partition.id) : nullptr)
    foundings_.try_emplace({options.partition.id, core.id}, group->founding.revision);
}

void NodeMachine::Adjust(server::HostLiveOptions& options) {
  Lower(options.checkpoint_log_bytes, stage_.plan.limits.checkpoint_log_bytes);
}

void NodeMachine::Adjust(server::WorkspaceOptions& options) {
  Lower(options.small_bytes_max, stage_.plan.limits.small_value_bytes);
  Lower(options.piece_bytes, stage_.plan.limits.small_value_bytes + 1);
  // A Redis replica would need one full sync after another.
  if (!stage_.plan.Has("replica"))
    Lower(options.staged_bytes_min, stage_.plan.limits.small_value_bytes);
}

void NodeMachine::Adjust(server::ReplicaUse& use) {
  if (stage_.plan.limits.proves_small_reads) use = server::ReplicaUse::kAlways;
}

void NodeMachine::Adjust(server::ReplyRoom& room) {
  if (stage_.plan.limits.asks_for_small_replies && ++reply_rooms_ % 3 == 0) room.bytes = 1;
}

void NodeMachine::AdjustIoThreads(size_t& count, size_t most) {
  if (!stage_.plan.limits.lends_at_random || most == 0) return;
  if (world().random.Percent(20)) io_threads_ = world().random.Below(most + 1);
  count = io_threads_;
}

void NodeMachine::OnRegistry(const server::Registry& registry) {
  const Uncounted uncounted;
  registry_ = registry;
  has_joined_ = has_joined_ || registry.Find(self_) != nullptr;
  for (NodeObserver* observer : observers_) observer->OnRegistry(*this);
}

void NodeMachine::OnStarted(server::Shard& shard) {
  self_ = shard.state().topology->self;
  shards_.push_back(&shard);
}

void NodeMachine::OnStopped(server::Shard& shard) {
  std::erase(shards_, &shard);
  std::erase_if(replicas_, [&](const auto& entry) { return entry.second.shard == &shard; });
}

void NodeMachine::OnOpened(server::Shard& shard, server::PartitionHost& host,
                           const server::HostOptions& options) {
  WatchedReplica& added = replicas_[host.id()];
  added.shard = &shard;
  added.host = &host;
  added.group = {host.id(), foundings_[{host.id(), ReplicaIdOf(host)}]};
  added.recovered_last = options.recovered.last.index;
}

void NodeMachine::OnFlushed(server::PartitionHost& host) {
  const Uncounted uncounted;
  const auto found = replicas_.find(host.id());
  if (found == replicas_.end() || !host.partition().started() || disk().power_is_off()) return;
  for (NodeObserver* observer : observers_) observer->OnFlushed(*this, found->second);
}

// Without a log, a deposed leader cannot undo a flush or a move of slots.
void NodeMachine::OnLost(server::PartitionHost& host, const std::string& reason) {
  if (!disk_damaged && host.logged() && !disk().power_is_off())
    stage_.Violation("a sound disk lost a replica: " + reason, seat());
}

void NodeMachine::OnSlotsMoved(server::PartitionHost& host, discovery::SlotEpoch epoch) {
  const Uncounted uncounted;
  for (NodeObserver* observer : observers_) observer->OnSlotsMoved(*this, host, epoch);
}

bool NodeMachine::OnStep(server::Shard& shard, uint32_t partition, server::Deferred& step) {
  const Uncounted uncounted;
  return std::ranges::all_of(observers_, [&](NodeObserver* observer) {
    return observer->OnStep({*this, shard.index(), partition, step});
  });
}

}  // namespace sim
