#include "server/node/rebalancing.h"

#include <utility>

namespace server {
namespace {

constexpr size_t kDrainWaitersMax = 64;
constexpr uint64_t kDrainPollMs = 50;

}  // namespace

void Rebalancing::Drain(const std::string& name, MembershipApi::Done done) {
  if (const auto error = membership_.cluster()->Drain(name)) return done(*error);
  if (waiters_.size() >= kDrainWaitersMax) {
    return done("Too many clients wait for a node to be drained: it goes on all the same");
  }
  const auto outcome = [this, name]() -> std::optional<std::string> {
    const Cluster::Drained state = membership_.cluster()->IsDrained(name);
    if (state == Cluster::Drained::kNotYet) return std::nullopt;
    return state == Cluster::Drained::kYes ? "" : "The node is not being drained any more";
  };
  waiters_.push_back({outcome, std::move(done)});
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

void Rebalancing::Tick(uint64_t now_ms, bool stopping) {
  if (waiters_.empty() || now_ms - polled_ms_ < kDrainPollMs) return;
  polled_ms_ = now_ms;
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
    for (const RegistryNode& node : registry->nodes) {
      if (node.state == RegistryNode::State::kDraining) status.draining_nodes.push_back(node.name);
    }
  }
  return status;
}

std::string Rebalancing::StatusText() const {
  const std::optional<RebalanceStatus> status = Status();
  if (!status) return {};
  std::string text = RebalanceLines(*status);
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
