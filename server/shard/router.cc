#include "server/shard/router.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "server/shard/shard.h"

namespace server {

void Router::Submit(uint32_t partition, Deferred command) {
  const uint32_t owner = loop_.group().IndexOf(partition);
  if (owner != loop_.index()) return PostTo(loop_.group()[owner], partition, std::move(command));
  if (FollowsForwarded(loop_.state(), call_sender_.forwarder(), partition, command.caller.stale) &&
      call_sender_.Forward(partition, RemoteLeader(partition), command))
    return;
  if (TryRun(partition, command)) return;
  // Commands wait during a failover instead of failing, even without a local replica.
  const auto wait_ms = static_cast<uint64_t>(loop_.settings().cluster_election_wait);
  Keep({partition, loop_.monotonic_ms() + wait_ms, std::move(command)});
}

void Router::PostTo(Shard& owner, uint32_t partition, Deferred command) {
  const bool may_run_script = !command.call || command.call->has_script();
  command.answer = [&owner, home = loop_.index(),
                    answer = std::move(command.answer)](Outcome outcome) mutable {
    owner.exchange().PostOutcome(home, std::move(answer), std::move(outcome));
  };
  auto run = [&owner, partition, command = std::move(command)]() mutable {
    owner.router().OnPosted(partition, std::move(command));
  };
  loop_.group()[loop_.index()].exchange().PostCall(owner.index(), std::move(run), may_run_script);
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

// Returns false if no node is known to take the command now.
bool Router::TryRun(uint32_t partition, Deferred& command) {
  const ShardState& state = loop_.state();
  // While the replica of a cluster loads, another node may lead its partition.
  if (PartitionHost* host =
          state.clustered() ? hosts_.FindStarted(partition) : hosts_.Find(partition)) {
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
  if (const PartitionHost* host = hosts_.FindStarted(partition)) {
    leader = NodeOf(host->partition().leader());
  } else if (const PartitionPlacement* placement = loop_.state().PlacementOf(partition)) {
    leader = placement->leader;
  }
  return leader == loop_.state().topology->self ? raft::kNobody : leader;
}

void Router::Keep(Waiting waiting) {
  constexpr size_t kCommandsMax = 10'000;
  constexpr size_t kBytesMax = 64 << 20;
  const bool full = waiting_.size() >= kCommandsMax ||
                    waiting_bytes_ + waiting.command.capped_bytes() > kBytesMax;
  if (full || loop_.monotonic_ms() >= waiting.deadline_ms)
    return waiting.command.answer(Outcome::Of(Outcome::Status::kNoLeader));
  waiting_bytes_ += waiting.command.capped_bytes();
  waiting_.push_back(std::move(waiting));
}

void Router::Tick() {
  for (Waiting& waiting : std::exchange(waiting_, {})) {
    waiting_bytes_ -= waiting.command.capped_bytes();
    if (!TryRun(waiting.partition, waiting.command)) Keep(std::move(waiting));
  }
}

}  // namespace server
