#include "server/shard/peers/peer_calls.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/field_codec.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"
#include "server/cluster/forwarding/call_codec.h"
#include "server/cluster/forwarding/protocol_040.h"
#include "server/cluster/peer/send_queue.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/request_copies.h"
#include "server/partition/host/reply_congestion.h"
#include "server/scripting/library.h"

namespace server {
namespace {

// A client of another node has sent SCRIPT LOAD or SCRIPT FLUSH.
void ApplyScriptCall(const PartitionCall& call, scripting::Library& library) {
  using Origin = scripting::Library::Origin;
  const base::PackedStrings& sources = call.steps.front().args;
  if (sources.empty()) return library.Forget();
  const bool is_evictable = std::get<ScriptTerms>(call.steps.front().terms).is_evictable;
  for (const std::string_view source : sources) {
    library.Add(scripting::Digest(source).hex(), std::make_shared<const std::string>(source),
                is_evictable ? Origin::kEval : Origin::kLoad);
  }
}

Outcome ResolvedNotice(const Command& command, const std::vector<std::string>& args) {
  Outcome notice{Outcome::Status::kResolved};
  Encode(CallOf(command, std::vector<std::string_view>(args.begin(), args.end()), 0, 2),
         notice.reply);
  return notice;
}

}  // namespace

void PeerCalls::OnCall(raft::NodeId from, uint32_t partition, std::string_view payload) {
  CallHeader header;
  if (!TakeCallHeader(payload, header)) return;
  std::optional<PartitionCall> call = DecodePartitionCall(payload);
  const size_t room_bytes = call ? RoomOf(*call) : 0;
  // A coordinator has reserved the replies of the steps that write; see ReserveReplies.
  const bool runs_once = call && (room_bytes != 0 || IsClientWrite(*call) ||
                                  call->strictest() == &commands::kTransactionWrite);
  const auto answer = [this, from, partition, header, runs_once](Outcome outcome) {
    if (outcome.status == Outcome::Status::kNotLeader ||
        outcome.status == Outcome::Status::kThrottled)
      refused_calls_.Refused(header, partition);
    if (outcome.status == Outcome::Status::kNotLeader) redirected_ms_ = loop_.monotonic_ms();
    counts_.Flush(from);
    const bool is_of_write = runs_once && loop_.state().topology->protocol_version > kProtocolOf040;
    peers_.SendCallReply(from, partition, header,
                         is_of_write ? PeerFrame::kWriteReply : PeerFrame::kCallReply,
                         EncodeOutcome(std::move(outcome)));
  };
  if (payload == kHopelessCall) return answer(OutcomeOfLack(base::Grant::kNever));
  if (payload.empty()) {  // PartJoiner has dropped it. Its size is unknown, so it awaits the pool.
    const base::BudgetRef budget = loop_.state().memory;
    budget.AwaitRoom(base::MemoryUse::kWork, budget.state().pool_bytes / 8 * 7);
    return answer(OutcomeOfLack(base::Grant::kLater));
  }
  if (!call) return answer(Outcome::Of(Outcome::Status::kUnsupported));
  if (IsScriptCall(*call)) {
    ReadHeaderOf040(header, *call);
    ApplyScriptCall(*call, loop_.shared().scripts.library);
    return answer(Outcome::Replied(commands::OkReply()));
  }
  if (!call->user.empty()) {
    call->caller.rights = loop_.state().users->Find(call->user);
    if (call->caller.rights == nullptr)
      return answer(Outcome::Of(Outcome::Status::kRefused, kUnknownUserError));
  }
  if (call->origin && call->origin->only_client) {
    call->caller.client = RemoteClientId(from, call->origin->client);
    call->origin.reset();
  }
  if ((call->origin || !call->may_write()) && IsCongested(from, partition))
    return answer(Outcome::Of(Outcome::Status::kThrottled));
  // A write may need a feature that the cluster has yet to adopt; see Membership::AwaitsFeatures.
  const bool awaits_features = LacksFeatures(loop_.state().topology->protocol_version) &&
                               partition != kControlGroup && call->may_write();
  // It must not overtake the refused calls before it.
  if (awaits_features || refused_calls_.IsOver(header, partition))
    return answer(Outcome::Of(Outcome::Status::kNotLeader));

  loop_.UpdateTime();
  call->caller.any_slot = call->caller.remote = true;
  // The lookups of the control group are no hits or misses.
  const ClusterNode* sender = loop_.state().topology->Find(from);
  if (sender != nullptr && partition != kControlGroup) call->caller.counted_by = from;
  call->receipt = {header.sender, header.id};
  if (call->origin) AdoptOrigin(from, *call);
  Deferred command = DeferredOf(std::move(*call), /*slot=*/0);
  // A removed node may hold definitions that the cluster has continued without.
  if (partition == kControlGroup && (command.command->flags & kWrite) != 0 &&
      peers_.IsRemoved(from)) {
    return answer(Outcome::Of(Outcome::Status::kRefused,
                              "ERR This node is no member of its cluster any more"));
  }
  command.answer = answer;
  command.room.bytes = room_bytes;
  command.is_reserved_here = false;
  if (payload.size() > base::kUnreservedBytes && partition != kControlGroup && !Reserve(command))
    return;
  if ((command.command->flags & kBlocking) != 0) {
    command.wait = std::make_shared<KeyWait>();
    if (command.call->origin) {
      command.wait->on_resolved = [answer, row = command.command](const auto& args) {
        answer(ResolvedNotice(*row, args));
      };
    }
    waits_.Add(from, header, command.wait);
  }
  router_.Submit(partition, std::move(command));
}

// A node of 0.4.0 names no room, and cannot be asked for any.
size_t PeerCalls::RoomOf(const PartitionCall& call) const {
  if (call.origin && call.origin->room_bytes != 0) return call.origin->room_bytes;
  const bool may_be_of_040 = loop_.state().topology->protocol_version <= kProtocolOf040;
  return may_be_of_040 && call.returns_values() ? kForwardedReplyBytesMax : 0;
}

// Reserves the copies of a client's large write or script until it is answered, or answers it.
bool PeerCalls::Reserve(Deferred& command) {
  constexpr size_t kExistingCopies = 2;  // The frame and the call.
  const Command& row = *command.command;
  if ((!MayChangeKeys(row) && !IsScript(row)) || row.Has(kBlocking) ||
      commands::IsTransactionStep(row) || &row == &commands::kSlotChunk) {
    throttle_until_ms_ = 0;
    return true;
  }
  const base::BudgetRef budget = loop_.state().memory;
  const base::MemoryUse use = base::MemoryUse::kRequest;
  const size_t all_bytes = RequestCopies(/*clustered=*/true, loop_.state().shards) * command.bytes;
  const size_t own_bytes = kExistingCopies * command.bytes;
  auto memory = std::make_shared<base::Reservation>(budget, use);
  if (!memory->Grow(all_bytes - own_bytes)) {
    // The existing copies are freed now, and need room again when the call returns.
    command.answer(OutcomeOfLack(budget.AwaitRoom(use, all_bytes - own_bytes, own_bytes)));
    return false;
  }
  throttle_until_ms_ = 0;
  command.is_reserved_here = true;
  memory->Settle(IsScript(row) ? SIZE_MAX : command.bytes);  // See RequestMemory::BeforeRun.
  command.answer = [memory, answer = std::move(command.answer)](Outcome outcome) {
    answer(std::move(outcome));
  };
  return true;
}

// The sender repeats a throttled call, but holds back the partition's other calls, so the wait is
// short.
Outcome PeerCalls::OutcomeOfLack(base::Grant grant) {
  constexpr uint64_t kWaitMs = 5000;
  const uint64_t now_ms = loop_.monotonic_ms();
  if (throttle_until_ms_ == 0 || now_ms > throttle_until_ms_ + kWaitMs)
    throttle_until_ms_ = now_ms + kWaitMs;
  const bool waits = grant != base::Grant::kNever && now_ms < throttle_until_ms_;
  return waits ? Outcome::Of(Outcome::Status::kThrottled)
               : Outcome::Refused(kNoMemoryForRequestError);
}

// The call's header | KeyWait::End u8
void PeerCalls::OnCallEnd(std::string_view payload) {
  CallHeader header;
  if (!TakeCallHeader(payload, header) || payload.size() != 1) return;
  if (static_cast<uint8_t>(payload[0]) > static_cast<uint8_t>(KeyWait::End::kError)) return;
  waits_.End(header, static_cast<KeyWait::End>(payload[0]));
}

void PeerCalls::OnCallRoom(uint32_t partition, std::string_view payload) {
  CallHeader header;
  if (!TakeCallHeader(payload, header)) return;
  const std::optional<RoomAnswer> answer = base::DecodeFields<RoomAnswer>(payload);
  PartitionHost* host = hosts_.FindStarted(partition);
  if (!answer || host == nullptr) return;
  loop_.UpdateTime();
  host->deferred().OnRoom({header.sender, header.id}, *answer);
}

bool PeerCalls::IsCongested(raft::NodeId to, uint32_t partition) const {
  const PartitionHost* host = hosts_.Find(partition);
  const size_t held = host != nullptr ? host->partition().gates().held_reply_bytes() : 0;
  return AreRepliesCongested(peers_.QueuedBytes(to) + held, loop_.state().memory);
}

void PeerCalls::AdoptOrigin(raft::NodeId from, PartitionCall& call) {
  const CallOrigin& origin = *call.origin;
  call.caller.client = RemoteClientId(from, origin.client);
  call.began_ms =
      static_cast<int64_t>(loop_.monotonic_ms()) - static_cast<int64_t>(origin.waited_ms);
  call.caller.touches = origin.touches;
  call.caller.tracker = tracking_.TrackerFor(from, origin);
}

}  // namespace server
