#include "tests/simulation/session/sim_router.h"

#include <algorithm>
#include <cassert>
#include <memory>
#include <utility>

#include "server/call/peer_commands.h"
#include "server/call/replies.h"
#include "server/client/routing.h"
#include "server/cluster/forwarding/call_codec.h"
#include "server/cluster/forwarding/remote_trackers.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/partition_call.h"
#include "server/partition/replica/replica_id.h"

namespace sim {
namespace {

using server::Outcome;

bool HasFullOrigin(const server::PartitionCall& call) {
  if (call.transaction || call.may_span) return true;
  const server::Command* command = call.steps.front().command;
  return command == &server::commands::kBarrier ||
         (command != nullptr && (command->flags & server::kBlocking) != 0);
}

}  // namespace

SimRouter::SimRouter(const server::ShardState& state, server::HostTable& hosts, uint64_t id,
                     Send send)
    : state_(state),
      hosts_(hosts),
      send_(std::move(send)),
      forwarder_(id, static_cast<uint16_t>(state.index),
                 {.send = std::bind_front(&SimRouter::SendCall, this),
                  .end = std::bind_front(&SimRouter::SendEnd, this),
                  .again = std::bind_front(&SimRouter::Submit, this)}) {}

void SimRouter::Submit(uint32_t partition, server::Deferred command) {
  server::PartitionHost* host = send_ ? hosts_.FindStarted(partition) : hosts_.Find(partition);
  const bool follows =
      server::FollowsForwarded(state_, forwarder_, partition, command.caller.stale);
  if (follows && Forward(partition, RemoteLeader(partition), command)) return;
  if (host != nullptr) return host->Submit(std::move(command));
  const server::PartitionPlacement* placement = state_.PlacementOf(partition);
  if (placement == nullptr && state_.partition_map.IsRetired(partition))
    return command.answer(Outcome::Misrouted());
  if (placement != nullptr && Forward(partition, RemoteLeader(partition), command)) return;
  std::string error;
  if (placement != nullptr && !state_.Leads(partition))
    error = state_.MovedError(command.slot, placement->leader, command.caller.encrypted);
  command.answer(error.empty() ? Outcome::Of(Outcome::Status::kNoLeader)
                               : Outcome::Of(Outcome::Status::kNotLeader, error));
}

bool SimRouter::Forward(uint32_t partition, raft::NodeId leader, server::Deferred& command) {
  if (!send_ || !command.call || command.caller.remote ||
      !command.caller.IsForwarded(state_.settings->forwards()))
    return false;
  const server::PartitionHost* host = hosts_.FindStarted(partition);
  const bool gets_receipts =
      host != nullptr && leader != raft::kNobody && HasFullOrigin(*command.call);
  forwarder_.Forward(partition, leader, std::move(command), state_.time.monotonic_ms,
                     static_cast<uint64_t>(state_.settings->cluster_election_wait),
                     gets_receipts ? host->core().term() : 0);
  return true;
}

void SimRouter::Tick() {
  if (!send_) return;
  for (const auto& host : hosts_.all())
    forwarder_.OnReceipts(host->id(), host->partition().applier().TakeReceipts());
  forwarder_.Tick(state_.time.monotonic_ms);
}

raft::NodeId SimRouter::RemoteLeader(uint32_t partition) const {
  raft::NodeId leader = raft::kNobody;
  if (const server::PartitionHost* host = hosts_.FindStarted(partition)) {
    leader = server::NodeOf(host->partition().leader());
  } else if (const server::PartitionPlacement* placement = state_.PlacementOf(partition)) {
    leader = placement->leader;
  }
  return leader == state_.topology->self ? raft::kNobody : leader;
}

bool SimRouter::SendCall(raft::NodeId to, uint32_t partition, const server::CallHeader& header,
                         const server::PartitionCall& call, raft::Term term) {
  std::string payload;
  Encode(header, payload);
  const auto now_ms = static_cast<int64_t>(state_.time.monotonic_ms);
  const int64_t waited_ms = std::max<int64_t>(now_ms - call.began_ms.value_or(now_ms), 0);
  const server::CallOrigin origin{.term = term,
                                  .client = call.caller.client,
                                  .waited_ms = static_cast<uint64_t>(waited_ms),
                                  .only_client = !HasFullOrigin(call)};
  Encode(call, origin, payload);
  return send_(to, {.partition = partition, .payload = std::move(payload)});
}

void SimRouter::SendEnd(raft::NodeId to, uint32_t partition, const server::CallHeader& header,
                        server::KeyWait::End end) {
  std::string payload;
  Encode(header, payload);
  send_(to, {CallFrame::Kind::kEnd, partition, std::move(payload), end});
}

void SimRouter::OnLinkBroken(raft::NodeId peer) {
  forwarder_.OnLinkBroken(peer);
  waits_.OnLinkBroken(peer);
}

void SimRouter::OnFrame(raft::NodeId from, const CallFrame& frame) {
  const uint32_t partition = frame.partition;
  std::string_view payload = frame.payload;
  server::CallHeader header;
  const bool has_header = TakeCallHeader(payload, header);
  assert(has_header);
  if (frame.kind == CallFrame::Kind::kEnd) return waits_.End(header, frame.end);
  if (frame.kind == CallFrame::Kind::kReply)
    return forwarder_.OnReply(partition, header, server::DecodeOutcome(payload));

  std::optional<server::PartitionCall> call = server::DecodePartitionCall(payload);
  assert(call);
  const auto answer = [this, from, partition, header,
                       has_origin = !call->origin->only_client](Outcome outcome) {
    if (outcome.status == Outcome::Status::kNotLeader) refused_calls_.Refused(header, partition);
    std::string bytes;
    Encode(header, bytes);
    bytes += server::EncodeOutcome(std::move(outcome), has_origin);
    send_(from, {.kind = CallFrame::Kind::kReply, .partition = partition, .payload = bytes});
  };
  if (refused_calls_.IsOver(header, partition))
    return answer(Outcome::Of(Outcome::Status::kNotLeader));
  call->caller.any_slot = call->caller.remote = true;
  call->receipt = {header.sender, header.id};
  call->caller.client = server::RemoteClientId(from, call->origin->client);
  if (call->origin->only_client) call->origin.reset();
  if (call->origin)
    call->began_ms = static_cast<int64_t>(state_.time.monotonic_ms - call->origin->waited_ms);
  server::Deferred command = DeferredOf(std::move(*call), /*slot=*/0);
  command.answer = answer;
  if ((command.command->flags & server::kBlocking) != 0) {
    command.wait = std::make_shared<server::KeyWait>();
    waits_.Add(from, header, command.wait);
  }
  Submit(partition, std::move(command));
}

}  // namespace sim
