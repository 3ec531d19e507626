#include "server/shard/router.h"

#include <algorithm>
#include <cassert>
#include <optional>
#include <string>
#include <unordered_set>
#include <utility>

#include "server/call/peer_commands.h"
#include "server/shard/memory/data_budget.h"
#include "server/shard/shard.h"

namespace server {
namespace {

// The steps of long work let other commands go first. Each of them may safely be repeated.
std::optional<BackgroundTask> BackgroundTaskOf(const Command* command) {
  if (command == nullptr || !command->Has(kInternal)) return std::nullopt;
  if (command->verb() == Verb::kQueryStep) return BackgroundTask::kQueries;
  if (command == &commands::kSweepTag) return BackgroundTask::kTags;
  if (command == &commands::kSlotChunk) return BackgroundTask::kMoves;
  return std::nullopt;
}

}  // namespace

void Router::Submit(uint32_t partition, Deferred command) {
  const uint32_t owner = loop_.group().IndexOf(partition);
  if (owner != loop_.index()) return PostTo(loop_.group()[owner], partition, std::move(command));
  const std::optional<BackgroundTask> task = BackgroundTaskOf(command.command);
  if (!task) return SubmitNow(partition, std::move(command));
  loop_.background().Add(*task, [this, partition, command = std::move(command)]() mutable {
    SubmitNow(partition, std::move(command));
  });
}

void Router::SubmitNow(uint32_t partition, Deferred&& command) {
  if (!outages_.empty() && IsDown(partition, command)) [[unlikely]]
    return command.answer(Outcome::Of(Outcome::Status::kNoLeader));
  if (FollowsForwarded(loop_.state(), call_sender_.forwarder(), partition, command.caller.stale) &&
      call_sender_.Forward(partition, RemoteLeader(partition), command))
    return;
  if (TryRun(partition, command)) return;
  // Commands wait during a failover instead of failing, even without a local replica.
  const auto wait_ms = static_cast<uint64_t>(loop_.settings().cluster_election_wait);
  Keep({partition, loop_.monotonic_ms() + wait_ms, std::move(command)});
}

void Router::PostTo(Shard& owner, uint32_t partition, Deferred command) {
  command.answer = [&owner, home = loop_.index(),
                    answer = std::move(command.answer)](Outcome outcome) mutable {
    owner.exchange().PostOutcome(home, std::move(answer), std::move(outcome));
  };
  auto run = [&owner, partition, command = std::move(command)]() mutable {
    owner.router().OnPosted(partition, std::move(command));
  };
  loop_.group()[loop_.index()].exchange().PostCall(owner.index(), std::move(run));
}

// As in Redis, a long script refuses the commands of other clients only.
void Router::OnPosted(uint32_t partition, Deferred command) {
  const std::optional<scripting::Kind> script = loop_.state().busy_with;
  if (!script) {
    posted_.push_back({partition, /*deadline_ms=*/0, std::move(command)});
    return SubmitPosted();
  }
  const auto runs_its_script = [client = command.caller.client](const auto& host) {
    const Request* running = host->partition().execution().running();
    return client != 0 && running != nullptr && running->caller.client == client;
  };
  if (std::ranges::none_of(hosts_.all(), runs_its_script))
    return command.answer(Outcome::Of(Outcome::Status::kRefused, scripting::BusyError(*script)));
  if (posted_.empty()) loop_.Defer([this] { SubmitPosted(); });
  posted_.push_back({partition, /*deadline_ms=*/0, std::move(command)});
}

void Router::SubmitPosted() {
  while (!posted_.empty()) {
    Waiting next = std::move(posted_.front());
    posted_.pop_front();
    loop_.UpdateTime();
    Submit(next.partition, std::move(next.command));
  }
}

// Returns null unless the local replica can know the leader. It cannot while it loads, nor while it
// is new and the leader has yet to add it.
PartitionHost* Router::FindInformed(uint32_t partition) const {
  PartitionHost* host = hosts_.FindStarted(partition);
  const bool is_new =
      host != nullptr && host->core().term() == 0 && host->core().configuration().voters.empty();
  return is_new ? nullptr : host;
}

// Returns false if no node is known to take the command now.
bool Router::TryRun(uint32_t partition, Deferred& command) {
  const ShardState& state = loop_.state();
  if (PartitionHost* host = state.clustered() ? FindInformed(partition) : hosts_.Find(partition)) {
    host->Submit(std::move(command));
    return true;
  }
  if (state.PlacementOf(partition) == nullptr) {
    command.answer(state.partition_map.IsRetired(partition)
                       ? Outcome::Misrouted()
                       : Outcome::Of(Outcome::Status::kNoLeader));
    return true;
  }
  // The forwarder takes it even without a leader, which keeps it ahead of later commands.
  const raft::NodeId leader = RemoteLeader(partition);
  if (call_sender_.Forward(partition, leader, command)) return true;
  const std::string moved = state.MovedError(command.slot, leader, command.caller.encrypted);
  if (moved.empty()) return false;
  command.answer(Outcome::Of(Outcome::Status::kNotLeader, moved));
  return true;
}

raft::NodeId Router::RemoteLeader(uint32_t partition) const {
  raft::NodeId leader = raft::kNobody;
  if (const PartitionHost* host = FindInformed(partition)) {
    leader = NodeOf(host->partition().leader());
  } else if (const PartitionPlacement* placement = loop_.state().PlacementOf(partition)) {
    leader = placement->leader;
  }
  return leader == loop_.state().topology->self ? raft::kNobody : leader;
}

void Router::Keep(Waiting waiting) {
  constexpr size_t kCommandsMax = 10'000;
  const bool full =
      waiting_.size() >= kCommandsMax ||
      waiting_bytes_ + waiting.command.capped_bytes() > WaitingBytesMax(loop_.settings());
  if (full || loop_.monotonic_ms() >= waiting.deadline_ms)
    return waiting.command.answer(Outcome::Of(Outcome::Status::kNoLeader));
  waiting_bytes_ += waiting.command.capped_bytes();
  waiting_.push_back(std::move(waiting));
}

void Router::FindOutages() {
  topology_ = loop_.state().topology;
  const std::map<uint32_t, uint64_t> before = std::exchange(outages_, {});
  std::unordered_set<raft::NodeId> reached = {topology_->self};
  for (const ClusterNode& node : topology_->nodes) {
    if (node.connected && !node.suspected) reached.insert(node.id);
  }
  const auto lacks_majority = [&reached](const PartitionPlacement& group) {
    const auto is_reached = [&reached](raft::NodeId node) { return reached.contains(node); };
    return std::ranges::count_if(group.replicas, is_reached) * 2 <= std::ssize(group.replicas);
  };
  if (!topology_->cluster_enabled || reached.size() == topology_->nodes.size()) return;
  const bool lacks_control = lacks_majority(topology_->control);
  for (uint32_t id = 0; id < topology_->partitions.size(); ++id) {
    const PartitionPlacement& group = topology_->partitions[id];
    const bool is_out = group.leader == topology_->self
                            ? lacks_control
                            : !reached.contains(group.leader) && lacks_majority(group);
    if (!is_out) continue;
    const auto known = before.find(id);
    outages_[id] = known != before.end() ? known->second : loop_.state().time.slow_ms();
  }
}

// No election can end such an outage. Once it has outlasted a command's wait, later ones need not
// wait. A move is paced by that wait.
bool Router::IsDown(uint32_t partition, const Deferred& command) const {
  const auto outage = outages_.find(partition);
  if (outage == outages_.end() || topology_ != loop_.state().topology) return false;
  const auto wait_ms = static_cast<uint64_t>(loop_.settings().cluster_election_wait);
  if (loop_.state().time.slow_ms() < outage->second + wait_ms) return false;
  if (command.command == &commands::kSlotChunk) return false;
  const PartitionHost* host = hosts_.FindStarted(partition);
  if (host == nullptr || loop_.monotonic_ms() >= host->state().node_lease_end_ms()) return true;
  if (command.caller.stale && !host->state().needs_node_lease()) return false;
  return host->partition().leader() == raft::kNobody;
}

void Router::Tick() {
  if (topology_ != loop_.state().topology) FindOutages();
  for (Waiting& waiting : std::exchange(waiting_, {})) {
    assert(waiting_bytes_ >= waiting.command.capped_bytes());
    waiting_bytes_ -= waiting.command.capped_bytes();
    if (!TryRun(waiting.partition, waiting.command)) Keep(std::move(waiting));
  }
}

}  // namespace server
