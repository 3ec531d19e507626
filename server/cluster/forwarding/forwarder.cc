#include "server/cluster/forwarding/forwarder.h"

#include <algorithm>
#include <cassert>
#include <set>
#include <vector>

#include "base/field_codec.h"
#include "resp/memory_errors.h"
#include "server/call/command.h"
#include "server/cluster/forwarding/call_codec.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/partition_call.h"

namespace server {
namespace {

void KeepResolved(std::string_view encoded, const Deferred& command) {
  const std::optional<PartitionCall> call = DecodePartitionCall(encoded);
  if (!command.wait || !call || call->steps.front().command != command.command) return;
  command.wait->resolved = call->steps.front().args.copies();
}

}  // namespace

void Encode(const CallHeader& header, std::string& out) { base::PutFields(header, out); }

bool TakeCallHeader(std::string_view& bytes, CallHeader& header) {
  base::Reader in(bytes);
  base::TakeFields(in, header);
  if (!in.ok()) return false;
  bytes.remove_prefix(bytes.size() - in.rest());
  return true;
}

Forwarder::Forwarder(uint64_t sender, uint16_t shard, Events events, base::BudgetRef memory)
    : sender_(sender), shard_(shard), events_(std::move(events)), memory_(memory) {}

// Returns false after answering the command with an error.
bool Forwarder::Admit(const Deferred& command) {
  const bool too_large = command.bytes > kCallBytesMax;
  if (!too_large && calls_ < kCallsMax && bytes_ + command.capped_bytes() <= kBytesMax) return true;
  command.answer(too_large ? Outcome::Of(Outcome::Status::kRefused, kTooLargeToForwardError)
                           : Outcome::Of(Outcome::Status::kNoLeader));
  return false;
}

void Forwarder::Forward(uint32_t partition, raft::NodeId leader, Deferred command, uint64_t now_ms,
                        uint64_t timeout_ms, raft::Term term) {
  assert(command.call && !command.caller.remote);  // A call crosses one link at most.
  if (!Admit(command)) return;
  UseResolvedArguments(command);
  now_ms_ = now_ms;
  timeout_ms_ = timeout_ms;
  ++calls_;
  bytes_ += command.capped_bytes();

  Queue& queue = queues_[partition];
  if (queue.calls.empty()) {
    queue.to = leader;
    queue.attempt = ++last_attempt_;
  }
  queue.held = queue.held || queue.to != leader;
  const bool looks = !queue.held || queue.to == raft::kNobody;  // No call in flight blocks it.
  if (looks && command.forward_deadline_ms == 0) command.forward_deadline_ms = now_ms + timeout_ms;
  const CallHeader header{sender_, shard_, queue.attempt, ++last_id_};
  Call call{.id = header.id, .partition = partition, .to = leader, .command = std::move(command)};
  queue.held = queue.held || leader == raft::kNobody ||
               !events_.send(leader, partition, header, *call.command.call,
                             {term, call.room.Offer(call.command.room, memory_)});
  call.client = call.command.call->caller.client;
  if (queue.held) return queue.calls.push_back(std::move(call));

  call.term = term;
  if (term != 0) NoteTerm(call);
  SetState(call, State::kSent);
  if (!call.command.wait) return queue.calls.push_back(std::move(call));
  // Only the leader knows whether it blocks. CLIENT UNBLOCK assumes that it does.
  call.command.wait->waits.store(true, std::memory_order_relaxed);
  call.command.wait->call_id = header.id;
  alarms_.Add(header.id, call.command.wait.get(), /*deadline_ms=*/0);
  blocked_.emplace(header.id, std::move(call));
  if (queue.calls.empty()) queues_.erase(partition);
}

void Forwarder::Release(const Call& call) {
  assert(calls_ > 0);
  assert(bytes_ >= call.command.capped_bytes());
  --calls_;
  bytes_ -= call.command.capped_bytes();
  granted_bytes_ -= call.room.granted_bytes();
}

// Null unless a reply or a receipt is expected.
Forwarder::Call* Forwarder::Find(uint32_t partition, uint64_t id) {
  Call* call = nullptr;
  if (const auto blocked = blocked_.find(id); blocked != blocked_.end()) {
    call = &blocked->second;
  } else if (const auto queue = queues_.find(partition); queue != queues_.end()) {
    const auto found = std::ranges::lower_bound(queue->second.calls, id, {}, &Call::id);
    if (found != queue->second.calls.end() && found->id == id) call = &*found;
  }
  return call != nullptr && call->state != State::kIdle ? call : nullptr;
}

void Forwarder::ForEachCall(const std::function<void(Call&)>& visit) {
  for (auto& [partition, queue] : queues_) std::ranges::for_each(queue.calls, visit);
  for (auto& [id, call] : blocked_) visit(call);
}

void Forwarder::ForEachUnsettledCall(const std::function<void(Call&)>& visit) {
  for (auto& [partition, queue] : queues_) std::ranges::for_each(queue.calls, visit);
  for (const uint64_t id : unsettled_) {
    if (const auto found = blocked_.find(id); found != blocked_.end()) visit(found->second);
  }
}

void Forwarder::SetState(Call& call, State state) {
  call.state = state;
  call.since_ms = now_ms_;
  if (state == State::kSent) return;
  if (call.command.wait) {
    unsettled_.insert(call.id);
  } else {
    queues_.at(call.partition).held = true;
  }
}

void Forwarder::NoteTerm(const Call& call) {
  raft::Term& oldest = oldest_terms_.try_emplace(call.partition, call.term).first->second;
  oldest = std::min(oldest, call.term);
}

const PartitionCall* Forwarder::CallFor(uint32_t partition, const CallHeader& header) {
  const Call* call = header.sender == sender_ ? Find(partition, header.id) : nullptr;
  return call != nullptr ? call->command.call.get() : nullptr;
}

void Forwarder::OnReply(uint32_t partition, const CallHeader& header, Outcome outcome) {
  Call* call = header.sender == sender_ ? Find(partition, header.id) : nullptr;
  if (call == nullptr) return;
  switch (outcome.status) {
    case Outcome::Status::kResolved:
      return KeepResolved(outcome.reply, call->command);
    case Outcome::Status::kNeedsRoom:
      return OnRoomWanted(*call, outcome.wanted_bytes);
    case Outcome::Status::kThrottled:
      // The leader is alive. It refuses the later calls too, and they must not time out.
      if (call->command.forward_deadline_ms != 0)
        ForEachCall([](Call& each) { each.command.forward_deadline_ms = 0; });
      [[fallthrough]];
    case Outcome::Status::kNotLeader:
      return SetState(*call, State::kIdle);
    case Outcome::Status::kUnknown:
    case Outcome::Status::kNotExecuted:
      if (call->term != 0) return LoseReply(*call);
      [[fallthrough]];
    default:
      return Complete(*call, std::move(outcome));
  }
}

// The leader repeats its question until it has an answer.
void Forwarder::OnRoomWanted(Call& call, size_t bytes) {
  if (call.wanted_bytes != 0) return;
  if (bytes != 0 && bytes <= call.room.granted_bytes())
    return AnswerForRoom(call, {.granted_bytes = call.room.granted_bytes()});
  const size_t outgrown_bytes = std::exchange(call.room, {}).granted_bytes();
  granted_bytes_ -= outgrown_bytes;
  call.wanted_bytes = bytes;
  if (bytes == 0) return;
  // With the exact size, a reply that grows during each question would never fit.
  const size_t ample_bytes =
      std::min(std::max(bytes + bytes / 4, 2 * outgrown_bytes), kForwardedReplyBytesMax);
  call.spare_bytes = outgrown_bytes != 0 && ample_bytes > bytes ? ample_bytes - bytes : 0;
  ReplyRoom& room = call.command.room;
  if (room.policy == ReplyRoom::Policy::kLaterInRound) return RefuseRoom(call);
  if (!MustReadFirst(room, memory_) && GrantRoom(call)) return;
  // A blocked command would hold up the other clients of its key, so it waits in its session.
  if (call.command.wait || bytes > memory_.limit_bytes()) return RefuseRoom(call);
  if (room.asked_ms == 0) room.asked_ms = now_ms_;
  room_waiters_.emplace_back(call.partition, call.id);
}

bool Forwarder::GrantRoom(Call& call) {
  // The replies share their link with Raft's entries. BlockedCalls bounds its own questions.
  const bool is_link_full = granted_bytes_ >= kReplyBytesWaitingMax && !call.command.wait;
  if (is_link_full) return false;
  size_t spare_bytes = call.spare_bytes;
  for (; !call.room.Grant(call.wanted_bytes + spare_bytes, memory_); spare_bytes /= 4) {
    if (spare_bytes == 0) return false;
  }
  granted_bytes_ += call.room.granted_bytes();
  AnswerForRoom(call, {.granted_bytes = call.room.granted_bytes()});
  return true;
}

void Forwarder::RefuseRoom(Call& call) {
  call.returned_bytes = call.wanted_bytes;
  const bool returns_later = call.command.room.policy != ReplyRoom::Policy::kWait;
  if (returns_later) {
    for (Call& later : queues_.at(call.partition).calls) {
      if (later.id > call.id && later.client == call.client)
        later.returned_bytes = call.wanted_bytes;
    }
  }
  AnswerForRoom(call, {.returns_later = returns_later});
}

void Forwarder::AnswerForRoom(Call& call, const RoomAnswer& answer) {
  call.wanted_bytes = 0;
  events_.room(call.to, call.partition, {.sender = sender_, .shard = shard_, .id = call.id},
               answer);
}

void Forwarder::ServeRoomWaiters() {
  size_t refused_bytes = SIZE_MAX;
  std::erase_if(room_waiters_, [&](const auto& waiter) {
    Call* call = Find(waiter.first, waiter.second);
    if (call == nullptr || call->wanted_bytes == 0) return true;
    if (call->wanted_bytes < refused_bytes && !MustReadFirst(call->command.room, memory_)) {
      if (GrantRoom(*call)) return true;
      refused_bytes = call->wanted_bytes;
    }
    if (now_ms_ >= call->command.room.asked_ms + kRoomWaitMs) {
      RefuseRoom(*call);
    } else if (queues_.at(call->partition).held) {  // All other clients would wait for this call.
      AnswerForRoom(*call, {.returns_later = true, .throttles = true});
    }
    return call->wanted_bytes == 0;
  });
}

void Forwarder::Complete(Call& call, Outcome outcome) {
  assert(call.state != State::kIdle);  // Only a call that was sent has an outcome.
  const bool is_returned = call.returned_bytes != 0 && resp::WantedMemoryOf(outcome.reply) != 0;
  if (outcome.status != Outcome::Status::kMisrouted && !is_returned) PinEarlierCalls(call);
  Release(call);
  const OnOutcome answer = std::move(call.command.answer);
  const uint64_t id = call.id;
  const auto queue = queues_.find(call.partition);
  if (blocked_.erase(id) == 0) {
    std::deque<Call>& calls = queue->second.calls;
    calls.erase(std::ranges::lower_bound(calls, id, {}, &Call::id));
    if (calls.empty()) queues_.erase(queue);
  }
  answer(std::move(outcome));  // This comes last, because the callback may forward more commands.
}

// `call` has run, or may have. Repeating an earlier call of its client would reorder the pipeline.
void Forwarder::PinEarlierCalls(const Call& call) {
  const auto queue = queues_.find(call.partition);
  if (call.client == 0 || queue == queues_.end()) return;
  for (Call& earlier : queue->second.calls) {
    if (earlier.id >= call.id) return;
    const bool uses_receipts = call.term != 0 || earlier.term != 0;
    const bool would_see_it =
        MayChangeKeys(*call.command.command) && !MayChangeKeys(*earlier.command.command);
    if (earlier.client == call.client && (uses_receipts || would_see_it))
      earlier.repeatable = false;
  }
}

void Forwarder::OnReceipts(uint32_t partition, CommittedReceipts committed) {
  std::pair<uint64_t, raft::Term> barrier;
  for (Receipt& receipt : committed.receipts) {
    if (const auto sent = barriers_.find(receipt.id); sent != barriers_.end()) barrier = *sent;
    Call* call = Find(partition, receipt.id);
    if (call == nullptr) continue;  // Usually the reply has come first.
    call->repeatable = false;
    receipt.reply.empty() ? PinEarlierCalls(*call)
                          : Complete(*call, Outcome::Replied(std::move(receipt.reply)));
  }
  // Each partition reports in each tick, so visiting all calls must be the exception.
  const auto oldest = oldest_terms_.find(partition);
  if (oldest == oldest_terms_.end()) return;
  if (!committed.incomplete && barrier.first == 0 && oldest->second >= committed.term) return;
  oldest_terms_.erase(oldest);
  ForEachCall([&](Call& call) {
    if (call.partition != partition || call.term == 0 || call.state == State::kIdle) return;
    NoteTerm(call);
    if (committed.incomplete) call.repeatable = false;
    const bool barred = call.id < barrier.first && call.term == barrier.second;
    if (!barred && call.term >= committed.term) return;
    // A deposed leader may still send the reply of a call that cannot be repeated.
    if (call.state == State::kSent && !call.repeatable) return;
    if (barred && call.command.wait) SendEnd(call, KeyWait::End::kGone);
    SetState(call, State::kIdle);
    call.command.forward_deadline_ms = 0;
  });
}

void Forwarder::LoseReply(Call& call) {
  if (call.state != State::kSent) return;
  // The time for which it has run or blocked was not spent looking for a leader.
  if (call.command.wait || call.term != 0) call.command.forward_deadline_ms = 0;
  if (!MayChangeKeys(*call.command.command)) {
    // The leader may have noticed nothing, and would keep this attempt blocked beside the next.
    if (call.command.wait) SendEnd(call, KeyWait::End::kGone);
    return SetState(call, State::kIdle);
  }
  if (call.term == 0) call.repeatable = false;
  // Their queue does not wait for its outcome.
  if (call.command.wait || call.term == 0) PinEarlierCalls(call);
  SetState(call, call.term == 0 ? State::kIdle : State::kInDoubt);
}

void Forwarder::OnLinkBroken(raft::NodeId node) {
  ForEachCall([&](Call& call) {
    if (call.to == node) LoseReply(call);
  });
  for (const OnOutcome& answer : TakeFailed()) answer(Outcome::Of(Outcome::Status::kUnknown));
}

bool Forwarder::Awaits(raft::NodeId node) const {
  return std::ranges::any_of(queues_, [node](const auto& each) {
    return each.second.to == node &&
           std::ranges::count(each.second.calls, State::kSent, &Call::state) > 0;
  });
}

bool Forwarder::CanStartAgain(const Queue& queue) {
  return queue.held && std::ranges::all_of(queue.calls, [](const Call& call) {
           return call.state == State::kIdle;
         });
}

void Forwarder::SendEnd(Call& call, KeyWait::End end) {
  call.ended = true;
  events_.end(call.to, call.partition, {.sender = sender_, .shard = shard_, .id = call.id}, end);
}

void Forwarder::OnClientGone(const KeyWait& wait) {
  const auto found = blocked_.find(wait.call_id);
  if (found == blocked_.end() || found->second.command.wait.get() != &wait) return;
  SendEnd(found->second, KeyWait::End::kGone);
  unsettled_.insert(found->first);
}

void Forwarder::CheckTimeouts(Call& call) {
  if (call.state == State::kIdle) return;
  const KeyWait::End end = call.command.wait ? call.command.wait->end.load() : KeyWait::End::kNone;
  const bool undecided = call.state == State::kInDoubt && now_ms_ >= call.since_ms + timeout_ms_;
  if (undecided || end == KeyWait::End::kGone) {
    call.repeatable = false;
    SetState(call, State::kIdle);
  } else if (end != KeyWait::End::kNone && !call.ended) {
    SendEnd(call, end);
  } else if (!call.command.wait && now_ms_ >= call.since_ms + kReplyTimeoutMs) {
    // A retry of the read would time out too.
    if (call.term != 0 && !MayChangeKeys(*call.command.command)) call.repeatable = false;
    LoseReply(call);
  }
}

// A link may break while its leader stays. Then no new term decides the calls in doubt.
void Forwarder::SendBarrier() {
  constexpr uint64_t kBarrierEveryMs = 100;
  const Call* doubtful = nullptr;
  ForEachUnsettledCall([&](const Call& call) {
    if (call.state == State::kInDoubt) doubtful = &call;
  });
  if (doubtful == nullptr) return barriers_.clear();
  if (now_ms_ < next_barrier_ms_) return;
  const CallHeader header{sender_, shard_, ++last_attempt_, ++last_id_};
  if (!events_.send(doubtful->to, doubtful->partition, header, BarrierCall(), {doubtful->term}))
    return;
  barriers_[header.id] = doubtful->term;
  next_barrier_ms_ = now_ms_ + kBarrierEveryMs;
}

// With receipts a client loses its connection here, so the rest of its pipeline is not run either.
std::vector<OnOutcome> Forwarder::TakeFailed() {
  std::set<uint64_t> disconnected;
  bool may_have_blocked = false;  // A blocking call is always the last of its client.
  ForEachUnsettledCall([&](const Call& call) {
    if (!call.failed() || call.term == 0 || call.client == 0) return;
    disconnected.insert(call.client);
    may_have_blocked = may_have_blocked || !call.command.wait;
  });
  if (may_have_blocked) {
    for (const auto& [id, call] : blocked_) {
      if (disconnected.contains(call.client)) unsettled_.insert(id);
    }
  }
  std::vector<OnOutcome> failed;
  const auto take = [&](Call& call) {
    if (!call.failed() && !disconnected.contains(call.client)) return false;
    if (call.command.wait) SendEnd(call, KeyWait::End::kGone);
    Release(call);
    failed.push_back(std::move(call.command.answer));
    return true;
  };
  for (auto& [partition, queue] : queues_) std::erase_if(queue.calls, take);
  std::erase_if(queues_, [](const auto& each) { return each.second.calls.empty(); });
  for (const uint64_t id : unsettled_) {
    const auto found = blocked_.find(id);
    if (found != blocked_.end() && take(found->second)) blocked_.erase(found);
  }
  return failed;
}

std::vector<Forwarder::Call> Forwarder::TakeRetries() {
  std::vector<Call> retries;
  for (auto each = queues_.begin(); each != queues_.end();) {
    const auto queue = each++;
    if (!CanStartAgain(queue->second)) continue;
    std::ranges::move(queue->second.calls, std::back_inserter(retries));
    queues_.erase(queue);
  }
  for (const uint64_t id : std::exchange(unsettled_, {})) {
    const auto call = blocked_.find(id);
    if (call == blocked_.end()) continue;
    if (call->second.state == State::kInDoubt) unsettled_.insert(id);
    if (call->second.state != State::kIdle) continue;
    retries.push_back(std::move(call->second));
    blocked_.erase(call);
  }
  return retries;
}

void Forwarder::PinSlowScripts(uint64_t monotonic_ms, uint64_t busy_ms_max) {
  constexpr uint64_t kPinEveryMs = 100;
  if (monotonic_ms < next_pin_ms_) return;
  next_pin_ms_ = monotonic_ms + kPinEveryMs;
  for (auto& [partition, queue] : queues_) {
    for (Call& call : queue.calls) {
      if (call.state != State::kSent || !call.command.call->has_script()) continue;
      if (call.wanted_bytes != 0) {  // The leader has undone it, and waits for room.
        call.seen_ms = 0;
        continue;
      }
      if (call.seen_ms == 0) call.seen_ms = monotonic_ms;
      // Both checks may be late, and the leader counts from the tick before the script.
      if (monotonic_ms - call.seen_ms + 3 * kPinEveryMs >= busy_ms_max) call.repeatable = false;
    }
  }
}

void Forwarder::Tick(uint64_t now_ms) {
  now_ms_ = now_ms;
  const std::vector<uint64_t> ended = alarms_.TakeDue(now_ms);
  assert((calls_ == 0) == (queues_.empty() && blocked_.empty()));
  ServeRoomWaiters();
  if (calls_ == 0) return;
  unsettled_.insert(ended.begin(), ended.end());
  ForEachUnsettledCall([this](Call& call) { CheckTimeouts(call); });
  SendBarrier();
  const std::vector<OnOutcome> failed = TakeFailed();
  for (Call& call : TakeRetries()) {
    assert(call.repeatable);  // TakeFailed has removed every call that may have run.
    Release(call);
    call.room = {};
    if (call.returned_bytes != 0) {
      call.command.answer(Outcome::Refused(resp::LackError(call.returned_bytes)));
    } else if (call.command.forward_deadline_ms != 0 &&
               now_ms >= call.command.forward_deadline_ms) {
      call.command.answer(Outcome::Of(Outcome::Status::kNoLeader));
    } else {
      events_.again(call.partition, std::move(call.command));
    }
  }
  for (const OnOutcome& answer : failed) answer(Outcome::Of(Outcome::Status::kUnknown));
}

void CalledWaits::Add(raft::NodeId from, const CallHeader& header,
                      const std::shared_ptr<KeyWait>& wait) {
  if (waits_.size() >= sweep_at_) {
    std::erase_if(waits_, [](const auto& each) { return each.second.state.expired(); });
    sweep_at_ = 2 * waits_.size();
  }
  waits_[{header.sender, header.id}] = {from, wait};
}

// Otherwise the clients of a dead node would still take elements.
void CalledWaits::OnLinkBroken(raft::NodeId node) {
  std::erase_if(waits_, [node](const auto& each) {
    if (each.second.from != node) return false;
    if (const auto wait = each.second.state.lock()) wait->Stop(KeyWait::End::kLinkLost);
    return true;
  });
}

void CalledWaits::End(const CallHeader& header, KeyWait::End end) {
  const auto found = waits_.find({header.sender, header.id});
  if (found == waits_.end()) return;
  if (const auto wait = found->second.state.lock()) wait->Stop(end);
  waits_.erase(found);
}

bool RefusedCalls::IsOver(const CallHeader& header, uint32_t partition) const {
  const auto found = refused_.find({header.sender, partition});
  return found != refused_.end() && header.attempt <= found->second;
}

void RefusedCalls::Refused(const CallHeader& header, uint32_t partition) {
  // At worst, a call of a forgotten attempt runs out of order.
  if (refused_.size() >= kKeptMax) refused_.clear();
  uint64_t& attempt = refused_[{header.sender, partition}];
  attempt = std::max(attempt, header.attempt);
}

}  // namespace server
