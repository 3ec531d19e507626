// CLUSTER DRAIN and CLUSTER REBALANCE: who waits for a node to be empty, and how far that is.
#include <algorithm>

#include "server/node/node.h"

namespace server {
namespace {

constexpr size_t kDrainWaitersMax = 64;
constexpr uint64_t kDrainPollMs = 50;

}  // namespace

void Node::Drain(Shard& asker, const std::string& name,
                 std::function<void(std::string error)> answer) {
  OnShard(shards_[0], [this, &asker, name, answer = std::move(answer)](Shard&) {
    std::string error = cluster_->Drain(name).value_or("");
    if (error.empty() && drains_.size() >= kDrainWaitersMax) {
      error = "Too many clients wait for a node to be drained: it goes on all the same";
    }
    if (error.empty()) {
      drains_.push_back({name, &asker, answer});
      return;
    }
    OnShard(asker, [answer, error](Shard&) { answer(error); });
  });
}

std::string Node::Undrain(const std::string& name) { return cluster_->Undrain(name).value_or(""); }

void Node::WatchDrains() {
  if (drains_.empty() || now_ms_ - last_drain_look_ms_ < kDrainPollMs) return;
  last_drain_look_ms_ = now_ms_;
  std::vector<Drained> waiting;
  std::vector<std::pair<Drained, std::string>> ended;
  for (Drained& drained : drains_) {
    const Cluster::Drained state = cluster_->IsDrained(drained.name);
    std::string error;
    if (state == Cluster::Drained::kCancelled) error = "The node is not being drained any more";
    if (stage_ != Stage::kServing) error = "This node stops; the draining goes on";
    if (state == Cluster::Drained::kNotYet && error.empty()) {
      waiting.push_back(std::move(drained));
    } else {
      ended.emplace_back(std::move(drained), std::move(error));
    }
  }
  drains_ = std::move(waiting);
  // Last: an answered client may ask for more from within.
  for (const auto& [drained, error] : ended) {
    OnShard(*drained.asker, [answer = drained.answer, error = error](Shard&) { answer(error); });
  }
}

uint64_t Node::MoveBytes() const {
  uint64_t sent = 0;
  for (const auto& shard : shards_) sent += shard->stats().move_bytes.get();
  return sent;
}

std::vector<std::pair<std::string, std::string>> Node::RebalanceStatus() const {
  std::vector<std::pair<std::string, std::string>> lines;
  if (!cluster_) return lines;
  const RebalanceProgress progress = cluster_->Progress();
  const bool wants = progress.to_move + progress.to_drop > 0;
  const auto add = [&lines](std::string_view name, std::string value) {
    lines.emplace_back("rebalance_" + std::string(name), std::move(value));
  };
  add("state", !progress.moving.empty() ? "moving" : wants ? "waiting" : "idle");
  add("max_moves", std::to_string(settings_->rebalance_max_moves));
  add("bandwidth", std::to_string(settings_->rebalance_bandwidth));
  add("replicas_to_move", std::to_string(progress.to_move));
  add("replicas_to_drop", std::to_string(progress.to_drop));
  add("partitions_moving", std::to_string(progress.moving.size()));
  add("partitions_leaderless", std::to_string(progress.leaderless));
  add("bytes_sent", std::to_string(MoveBytes()));
  std::string draining;
  for (const RegistryNode& node :
       cluster_->registry() ? cluster_->registry()->nodes : std::vector<RegistryNode>()) {
    if (node.state != RegistryNode::State::kDraining) continue;
    draining += (draining.empty() ? "" : ",") + node.name;
  }
  add("draining_nodes", draining);
  return lines;
}

// One line for each partition whose members change, with those that it is to have.
std::string Node::RebalanceText() const {
  std::string text;
  for (const auto& [name, value] : RebalanceStatus()) text += name + ":" + value + "\r\n";
  if (!cluster_ || !cluster_->registry()) return text;
  for (const RebalanceProgress::Move& move : cluster_->Progress().moving) {
    std::string replicas;
    for (const raft::NodeId replica : move.replicas) {
      const RegistryNode* node = cluster_->registry()->Find(replica);
      if (node != nullptr) replicas += (replicas.empty() ? "" : ",") + node->name;
    }
    text += "moving:partition=" + std::to_string(move.partition) + ",replicas=" + replicas + "\r\n";
  }
  return text;
}

}  // namespace server
