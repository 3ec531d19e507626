#include "server/cluster/healing/healer.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "server/cluster/healing/cache_rules.h"
#include "server/cluster/healing/rebuild_rules.h"
#include "server/platform/logging/logging.h"

namespace server {
namespace {

constexpr uint64_t kSurveyEveryMs = 250;
constexpr uint64_t kMaintenanceRequestMs = 10'000;
constexpr uint64_t kOrderlyRestartMs = 30'000;

// Keeps five bits, so that few announcements differ from the last.
uint64_t CoarseBytes(uint64_t bytes) {
  const int dropped = std::max(static_cast<int>(std::bit_width(bytes)) - 5, 0);
  return bytes == UINT64_MAX ? bytes : bytes >> dropped << dropped;
}

// A single node with the cache profile must not make a store discard its only copies.
bool AllWantMisses(const Registry& registry, const NodeTable& nodes) {
  return std::ranges::none_of(nodes.entries(), [&registry](const auto& named) {
    const Announcement& announced = named.second.announced;
    return announced.registry != 0 && !announced.heals_with_misses && named.second.node.connected &&
           registry.IsMember(named.first);
  });
}

// Both settings follow the profile of the cluster, which may not be this node's.
bool ActsAsCache(const Settings& settings) {
  return settings.profile == Profile::kCache &&
         (settings.heal_with_misses || settings.maxmemory_policy != MaxmemoryPolicy::kNoEviction);
}

bool KeepsDataAtStop(const Settings& settings) {
  return settings.appendonly || (settings.tiering != TieringMode::kNo && settings.save.empty());
}

// Whether the control group loses its majority to nodes that stop in order.
bool IsControlStopping(const Registry& registry, const NodeTable& nodes) {
  size_t stopping = 0;
  size_t staying = 0;
  for (const raft::NodeId replica : registry.control.replicas) {
    const ClusterNode* node =
        NodeOf(replica) == nodes.self().id ? &nodes.self() : nodes.Find(NodeOf(replica));
    if (node != nullptr && node->connected)
      ++(node->unfit == Unfit::kStopping ? stopping : staying);
  }
  return stopping != 0 && 2 * staying <= registry.control.replicas.size();
}

// Empty if nothing prevents it.
std::string_view WhyNothingIsRebuilt(HealingStatus::State state) {
  switch (state) {
    case HealingStatus::State::kOff:
      return "heal-after or rebalance-max-moves is 0";
    case HealingStatus::State::kMaintenance:
      return "CLUSTER MAINTENANCE is on";
    case HealingStatus::State::kTooManyMissing:
      return "over a third of the nodes is missing; if they are gone for good, use CLUSTER FORGET";
    case HealingStatus::State::kTooFewNodes:
      return "fewer nodes are there than replication-factor";
    case HealingStatus::State::kNoRoom:
      return "the other nodes lack the memory or the disk space";
    case HealingStatus::State::kNoMajority:
      return "their partitions have no majority; restart the node, or use CLUSTER FORGET ... FORCE";
    default:
      return "";
  }
}

}  // namespace

bool Healer::Tick(uint64_t now_ms, int64_t wall_ms) {
  now_ms_ = now_ms;
  wall_ms_ = static_cast<uint64_t>(wall_ms);
  lease_.Tick(now_ms);
  const HealingReport& before = nodes_.healing_report();
  HealingReport report = before;
  report.lapsed = lease_.Lapsed();
  report.maintenance = MaintenanceOutcome() ? MaintenanceWindow() : requested_;
  report.restarts_with_data = KeepsDataAtStop(settings_) && nodes_.self().unfit == Unfit::kStopping;
  if (events_.log_ends) report.log_ends = events_.log_ends();
  const bool urgent = report != before;
  const bool surveys = now_ms - surveyed_ms_ >= kSurveyEveryMs;
  if (surveys) Survey(report);

  HealingPolicy policy{
      .rebuilds = settings_.heal_after != 0,
      .with_misses = settings_.heal_with_misses && AllWantMisses(*registry_, nodes_),
      .maintenance = wall_ms_ < registry_->healing.maintenance.until_ms,
      .may_lose_keys = ActsAsCache(settings_),
      .may_lose_writes = !settings_.appendonly,
      .control_stops = IsControlStopping(*registry_, nodes_)};
  for (const auto& [node, until_ms] : restarting_until_ms_) policy.restarting.insert(node);
  nodes_.SetHealing(std::move(report), std::move(policy));
  if (surveys) UpdateStatus();
  return urgent;
}

void Healer::Survey(HealingReport& report) {
  surveyed_ms_ = now_ms_;
  bool misses_one = false;
  const uint64_t after_ms = static_cast<uint64_t>(settings_.heal_after) * 1000;
  report.overdue.clear();
  for (const auto& [name, entry] : nodes_.entries()) {
    if (entry.node.connected) continue;
    // After a restart of all nodes, some take longer to start than others.
    if (entry.announced.registry == 0 && (KeepsDataAtStop(settings_) || !settings_.save.empty()))
      restarting_until_ms_[entry.node.id] =
          entry.disconnected_since_ms + std::max(kOrderlyRestartMs, after_ms);
    // A majority that has logs loses nothing in a crash.
    if (entry.announced.healing.restarts_with_data ||
        (entry.announced.registry != 0 && settings_.appendonly &&
         registry_->replication_factor > kFewReplicasMax))
      restarting_until_ms_[entry.node.id] = entry.disconnected_since_ms + kOrderlyRestartMs;
    if (after_ms == 0) continue;
    const RegistryNode* listed = registry_->Find(std::string_view(name));
    if (listed == nullptr || listed->state != RegistryNode::State::kActive) continue;
    misses_one = true;
    if (now_ms_ - entry.disconnected_since_ms >= after_ms) report.overdue.push_back(entry.node.id);
  }
  std::ranges::sort(report.overdue);
  std::erase_if(restarting_until_ms_, [this](const auto& each) { return each.second <= now_ms_; });
  // Only a cluster that misses a node needs to know.
  report.room = {};
  if (!events_.room || !misses_one) return;
  const NodeRoom room = events_.room();
  report.room = {CoarseBytes(room.stored_bytes), CoarseBytes(room.spare_bytes)};
}

void Healer::UpdateStatus() {
  const FactCollector::Collected& collected = facts_.Collect(*registry_, now_ms_);
  if (std::exchange(status_version_, collected.version) == collected.version) return;
  const HealingStatus before = std::exchange(status_, HealingStatusOf(*registry_, collected.facts));
  if (status_.state == before.state) return;
  if (const std::string_view why = WhyNothingIsRebuilt(status_.state); !why.empty()) {
    logging::Info("missing replicas are not rebuilt: {}", why);
  } else if (before.state == HealingStatus::State::kRebuilding && status_.under_replicated == 0) {
    logging::Info("all partitions have their replicas again");
  }
}

bool Healer::AreReplicasFilled() const {
  return server::AreReplicasFilled(*registry_, facts_.Collect(*registry_, now_ms_).facts);
}

std::optional<std::string> Healer::RequestMaintenance(uint64_t seconds) {
  if (!registry_) return "The cluster is not formed";
  const uint64_t last = std::max(requested_.stamp, registry_->healing.maintenance.stamp);
  requested_ = {.stamp = std::max(wall_ms_, last + 1),
                .until_ms = seconds == 0 ? 0 : wall_ms_ + seconds * 1000};
  request_deadline_ms_ = now_ms_ + kMaintenanceRequestMs;
  return std::nullopt;
}

std::optional<std::string> Healer::MaintenanceOutcome() const {
  if (registry_->healing.maintenance.stamp >= requested_.stamp) return "";
  if (now_ms_ < request_deadline_ms_) return std::nullopt;
  return "The control group has not confirmed the request";
}

}  // namespace server
