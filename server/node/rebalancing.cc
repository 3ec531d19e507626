#include "server/node/rebalancing.h"

#include <utility>

#include "server/cluster/placement/sizing.h"

namespace server {
namespace {

constexpr size_t kDrainWaitersMax = 64;
constexpr uint64_t kDrainPollMs = 50;
constexpr uint64_t kCountSlotMovesMs = 100;

}  // namespace

void Rebalancing::Drain(const std::string& name, MembershipApi::Until until,
                        MembershipApi::Done done) {
  if (const auto error = membership_.cluster()->Drain(name)) return done(*error);
  if (waiters_.size() >= kDrainWaitersMax) {
    return done("Too many clients wait for a node to be drained: it goes on all the same");
  }
  const auto has_begun = [this, name] {
    return std::ranges::any_of(membership_.registry()->nodes, [&name](const RegistryNode& node) {
      return node.name == name && node.state == RegistryNode::State::kDraining;
    });
  };
  const auto outcome = [this, name, until, has_begun]() -> std::optional<std::string> {
    if (until == MembershipApi::Until::kBegun && has_begun()) return "";
    const Cluster::Drained state = membership_.cluster()->IsDrained(name);
    if (state == Cluster::Drained::kNotYet) return std::nullopt;
    return state == Cluster::Drained::kYes ? "" : "The node is not being drained any more";
  };
  waiters_.push_back({outcome, std::move(done)});
}

void Rebalancing::Maintain(uint64_t seconds, MembershipApi::Done done) {
  if (waiters_.size() >= kDrainWaitersMax) return done("Too much of that is under way");
  Healer& healer = membership_.cluster()->healer();
  if (const auto error = healer.RequestMaintenance(seconds)) return done(*error);
  waiters_.push_back({[&healer] { return healer.MaintenanceOutcome(); }, std::move(done)});
}

void Rebalancing::GiveUp(const std::vector<std::string>& names,
                         std::function<void(MembershipApi::GivenUp)> done) {
  if (waiters_.size() >= kDrainWaitersMax) return done({"Too much of that is under way", {}});
  const auto loss = membership_.cluster()->GiveUp(names);
  if (!loss) return done({loss.error(), {}});
  const auto outcome = [this, names]() -> std::optional<std::string> {
    for (const std::string& name : names) {
      if (!membership_.IsMember(name)) continue;
      if (membership_.cluster()->IsGivingUp(name)) return std::nullopt;
      return "Node " + name + " stays a member: it is back, or the others did not agree in time";
    }
    return "";
  };
  waiters_.push_back({outcome, [done = std::move(done), loss = *loss](const std::string& error) {
                        done({error, loss});
                      }});
}

void Rebalancing::Resize(const ResizeRequest& request, MembershipApi::Done done) {
  if (awaits_resize_) return done("Another such request is under way");
  if (const auto error = membership_.cluster()->Resize(request)) return done(*error);
  awaits_resize_ = true;
  const auto outcome = [this]() -> std::optional<std::string> {
    if (membership_.cluster()->resizing()) return std::nullopt;
    awaits_resize_ = false;
    if (membership_.cluster()->resized()) return "";
    return "The control group has not confirmed the request in time; it may still take effect";
  };
  waiters_.push_back({outcome, std::move(done)});
}

void Rebalancing::CountSlotMoves() {
  const Cluster* cluster = membership_.cluster();
  if (cluster != nullptr && cluster->formed()) slot_moves_ = cluster->SlotProgress().slot_moves;
}

void Rebalancing::Tick(uint64_t now_ms, bool stopping) {
  if (now_ms - polled_ms_ < (waiters_.empty() ? kCountSlotMovesMs : kDrainPollMs)) return;
  polled_ms_ = now_ms;
  CountSlotMoves();
  std::vector<std::pair<MembershipApi::Done, std::string>> ended;
  for (Waiter& waiter : std::exchange(waiters_, {})) {
    const std::optional<std::string> error =
        stopping ? "This node stops; the request may still take effect" : waiter.outcome();
    if (error) {
      ended.emplace_back(std::move(waiter.done), *error);
    } else {
      waiters_.push_back(std::move(waiter));
    }
  }
  // Answer last, because a client's next command may call Drain from within `done`.
  for (const auto& [done, error] : ended) done(error);
}

std::optional<RebalanceStatus> Rebalancing::Status() const {
  if (membership_.cluster() == nullptr) return std::nullopt;
  RebalanceStatus status;
  status.progress = membership_.cluster()->Progress();
  status.max_moves = settings_.rebalance_max_moves;
  status.bandwidth = settings_.rebalance_bandwidth;
  status.bytes_sent = shards_.Sum(&ShardStats::move_bytes);
  if (const Registry* registry = membership_.registry()) {
    status.slot_moves = membership_.cluster()->SlotProgress().slot_moves;
    status.moves_slots = !registry->map.moves().empty();
    for (const RegistryNode& node : registry->nodes) {
      if (node.state == RegistryNode::State::kDraining) status.draining_nodes.push_back(node.name);
    }
  }
  return status;
}

std::map<std::string, std::string> Rebalancing::SettingsInForce() const {
  const Registry* registry = settings_.cluster_enabled ? membership_.registry() : nullptr;
  if (registry == nullptr) return {{"partitions", std::to_string(settings_.partitions)}};
  return {{"partitions", std::to_string(registry->map.partitions())},
          {"replication-factor", std::to_string(registry->replication_factor)}};
}

std::string Rebalancing::SlotLines() const {
  const Registry* registry = membership_.registry();
  if (registry == nullptr) return {};
  const ResizeProgress& progress = membership_.cluster()->SlotProgress();
  std::string text;
  const auto add = [&text](std::string_view name, const std::string& value) {
    text.append(name).append(":").append(value).append("\r\n");
  };
  add("replication_factor", std::to_string(registry->replication_factor));
  add("partitions", std::to_string(registry->map.partitions()));
  add("partitions_empty", std::to_string(registry->map.groups() - registry->map.partitions()));
  add("partitions_wanted", std::to_string(progress.wanted_partitions));
  add("partitions_auto", registry->sizing.automatic ? "1" : "0");
  add("nodes_leading_nothing", std::to_string(NodesLeadingNothing(*registry)));
  add("isolated_slots", registry->sizing.isolated.ToString());
  add("slot_moves", std::to_string(progress.slot_moves));
  add("slot_moves_waiting", progress.waiting);
  for (const discovery::SlotMove& move : registry->map.moves()) {
    add("moving_slots", "from=" + std::to_string(move.from) + ",to=" + std::to_string(move.to) +
                            ",slots=" + move.slots.ToString());
  }
  return text;
}

std::string Rebalancing::StatusText() const {
  const std::optional<RebalanceStatus> status = Status();
  if (!status) return {};
  std::string text = RebalanceLines(*status) + SlotLines();
  for (const RebalanceProgress::Move& move : status->progress.moving) {
    std::string replicas;
    for (const raft::NodeId replica : move.replicas) {
      const RegistryNode* node = membership_.registry()->Find(replica);
      if (node != nullptr) replicas += (replicas.empty() ? "" : ",") + node->name;
    }
    text += "moving:partition=" + std::to_string(move.partition) + ",replicas=" + replicas + "\r\n";
  }
  return text;
}

}  // namespace server
