#include "server/partition/participant/lock_queue.h"

#include <algorithm>
#include <cassert>
#include <set>
#include <utility>

#include "resp/memory_errors.h"
#include "server/call/errors.h"
#include "server/call/key_positions.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/partition_call.h"

namespace server {

namespace {

// A large request has reserved its memory, and must not fill the queue while it waits for more.
size_t QueuedBytesOf(const Deferred& command) {
  return std::min(command.bytes, command.caller.remote ? size_t{1} << 20 : base::kUnreservedBytes);
}

}  // namespace

Claim ClaimOf(const Deferred& command) {
  Claim claim{.all = !command.call, .writes = MayChangeKeys(*command.command)};
  if (!command.call) return claim;
  for (const PartitionCall::Step& step : command.call->steps) {
    if (step.command == nullptr || (step.command->flags & kPubSub) != 0) continue;
    // Only a script that may span can be undone when it meets a locked key.
    if ((step.command->flags & kAllKeys) != 0 ||
        (IsScript(*step.command) && !command.call->may_span))
      claim.all = true;
    (void)ForEachKey(*step.command, step.views(),
                     [&](std::string_view key) { claim.keys.emplace_back(key); });
  }
  return claim;
}

LockQueue::LockQueue(LockTable& locks, const Options& options)
    : locks_(locks),
      hash_seed_(options.hash_seed),
      waiters_max_(options.waiters_max),
      bytes_max_(options.bytes_max),
      has_values_(options.has_values),
      owed_(options.owed),
      claimed_(hash_seed_) {}

bool LockQueue::HasWrites() const {
  return std::ranges::any_of(waiters_, [](const auto& entry) { return entry.second.claim.writes; });
}

bool LockQueue::MayDelay(const Command& command, std::span<const std::string_view> args,
                         uint64_t client) const {
  bool delays = clients_.contains(client) || (command.flags & kAllKeys) != 0 || IsScript(command);
  (void)ForEachKey(command, args, [&](std::string_view key) {
    const bool writes = MayChangeKeys(command);
    delays = delays || locks_.claims().Conflicts(key, writes) ||
             (writes && owed_ != nullptr && owed_->Covers(key));
  });
  return delays;
}

bool LockQueue::Delay(Deferred& command, uint64_t now_ms) {
  const bool has_values = HasValues(command, empty());
  const bool follows = clients_.contains(command.caller.client);
  const bool is_ready = has_values && !follows;
  if (is_ready && locks_.claims().empty() && (owed_ == nullptr || owed_->empty())) return false;
  Claim claim = ClaimOf(command);
  if (is_ready && !locks_.claims().Conflicts(claim) && !IsOwed(claim)) return false;
  const bool scans =
      (command.command->flags & kAllKeys) != 0 && !claim.writes && claim.keys.empty();
  Add(highest_, {scans ? Kind::kScan : Kind::kCommand,
                 std::move(command),
                 scans ? Claim() : std::move(claim),
                 {},
                 now_ms + kWaitMsMax});
  return true;
}

bool LockQueue::Delay(Deferred& command, const StepRequest& lock, uint64_t now_ms) {
  const Claim& claim = lock.lock.claim;
  NoteRank(lock.rank);
  if (HasValues(command, empty()) && !claimed_.Conflicts(claim) && !IsOwed(claim) &&
      locks_.MakeWayFor(claim, lock.rank, lock.id))
    return false;
  Add(lock.rank, {Kind::kLock, std::move(command), claim, lock.id, now_ms + kWaitMsMax});
  return true;
}

bool LockQueue::DelayForValues(Deferred& step, uint64_t now_ms) {
  if (HasValues(step, /*is_first=*/true)) return false;
  Add(highest_, {Kind::kStep, std::move(step), {}, {}, now_ms + kWaitMsMax});
  return true;
}

void LockQueue::Repeat(Deferred command, bool has_waited, uint64_t now_ms) {
  const Position position = has_waited ? served_ : Position{highest_, true, ++arrivals_};
  Claim claim = ClaimOf(command);
  if (command.room.wanted_bytes != 0) SetAwaitsRoom(command.caller.client, true);
  AddAt(position, {Kind::kCommand, std::move(command), std::move(claim), {}, now_ms + kWaitMsMax});
}

bool LockQueue::HasValues(Deferred& command, bool is_first) {
  return command.room.wanted_bytes == 0 && (!has_values_ || has_values_(command, is_first));
}

bool LockQueue::IsOwed(const Claim& claim) const {
  return claim.writes && owed_ != nullptr && owed_->Conflicts(claim);
}

// The client's later commands cannot run either, so they give up their claims too.
void LockQueue::SetAwaitsRoom(uint64_t client, bool awaits) {
  if (awaits) {
    room_clients_.insert(client);
  } else {
    room_clients_.erase(client);
  }
  blocked_at_.reset();
  if (!clients_.contains(client)) return;
  for (const auto& [position, waiter] : waiters_) {
    if (!position.is_command || waiter.command.caller.client != client) continue;
    if (awaits) {
      claimed_.Remove(position.arrival, waiter.claim);
    } else {
      claimed_.Add(position.arrival, waiter.claim);
    }
  }
}

std::vector<ReceiptKey> LockQueue::RoomWaitersOf(raft::NodeId node) const {
  std::vector<ReceiptKey> calls;
  for (const auto& [position, waiter] : waiters_) {
    const Deferred& command = waiter.command;
    if (command.room.wanted_bytes != 0 && command.caller.counted_by == node)
      calls.push_back(command.call->receipt);
  }
  return calls;
}

std::vector<Deferred> LockQueue::OnRoom(const ReceiptKey& call, const RoomAnswer& answer) {
  auto entry = std::ranges::find_if(waiters_, [&call](const auto& each) {
    const Deferred& command = each.second.command;
    return command.room.wanted_bytes != 0 && command.call->receipt == call;
  });
  if (entry == waiters_.end()) return {};
  const uint64_t client = entry->second.command.caller.client;
  if (answer.granted_bytes != 0) {
    ReplyRoom& room = entry->second.command.room;
    if (answer.granted_bytes < room.wanted_bytes) return {};  // It answers an earlier question.
    room = {.bytes = answer.granted_bytes, .is_granted = true};
    SetAwaitsRoom(client, false);
    return {};
  }
  std::vector<Deferred> refused;
  refused.push_back(Take(entry++));
  while (answer.returns_later && entry != waiters_.end()) {
    const auto later = entry++;
    if (later->first.is_command && later->second.command.caller.client == client)
      refused.push_back(Take(later));
  }
  return refused;
}

bool LockQueue::IsFreeFor(const StepRequest& lock) {
  NoteRank(lock.rank);
  const Claim& claim = lock.lock.claim;
  return !claimed_.Conflicts(claim) && !locks_.claims().Conflicts(claim) && !IsOwed(claim);
}

void LockQueue::NoteRank(const Rank& rank) {
  highest_ = empty() && locks_.claims().empty() ? rank : std::max(highest_, rank);
}

void LockQueue::Add(const Rank& rank, Waiter waiter) {
  if (waiters_.size() >= waiters_max_ || bytes_ > bytes_max_)
    return waiter.command.answer(Outcome::Of(Outcome::Status::kLocked));
  const bool is_command = waiter.kind != Kind::kLock && waiter.kind != Kind::kStep;
  AddAt({rank, is_command, ++arrivals_}, std::move(waiter));
}

void LockQueue::AddAt(const Position& position, Waiter waiter) {
  if (uint64_t& last_deadline_ms = waiter.command.cold.last_deadline_ms; last_deadline_ms == 0) {
    const uint64_t now_ms = waiter.deadline_ms - kWaitMsMax;
    last_deadline_ms = now_ms + (waiter.command.caller.remote ? kRemoteWaitMsMax : kLongWaitMsMax);
  }
  lock_waiters_ += waiter.kind == Kind::kLock ? 1 : 0;
  bytes_ += QueuedBytesOf(waiter.command);
  const uint64_t client = waiter.command.caller.client;
  if (!position.is_command || !room_clients_.contains(client))
    claimed_.Add(position.arrival, waiter.claim);
  if (position.is_command) ++clients_[client];
  if (waiter.kind != Kind::kCommand || waiter.command.cold.is_postponed || IsOwed(waiter.claim))
    blocked_at_.reset();
  waiters_.emplace(position, std::move(waiter));
}

Deferred LockQueue::Take(Waiters::iterator entry) {
  Deferred command = std::move(entry->second.command);
  bytes_ -= QueuedBytesOf(command);
  lock_waiters_ -= entry->second.kind == Kind::kLock ? 1 : 0;
  claimed_.Remove(entry->first.arrival, entry->second.claim);
  if (entry->first.is_command && --clients_[command.caller.client] == 0)
    clients_.erase(command.caller.client);
  waiters_.erase(entry);
  if (command.room.wanted_bytes != 0) SetAwaitsRoom(command.caller.client, false);
  assert(!waiters_.empty() || (bytes_ == 0 && clients_.empty() && claimed_.empty()));
  return command;
}

bool LockQueue::MakeWayFor(const Waiter& waiter, const Rank& rank) {
  if (waiter.kind == Kind::kStep) return true;
  if (waiter.kind == Kind::kScan) return !locks_.HoldsUpScan(rank);
  return locks_.MakeWayFor(waiter.claim, rank, waiter.id);
}

void LockQueue::Serve(base::FunctionRef<bool(const Deferred&)> may_run,
                      base::FunctionRef<void(Deferred)> run) {
  if (std::exchange(blocked_at_, locks_.releases()) == locks_.releases()) return;
  // A new lock must not take the keys of earlier waiters, or they could starve.
  Claims ahead(hash_seed_);
  std::set<uint64_t> clients_ahead;
  bool is_first = true;  // No earlier waiter lacks values.
  bool has_room = true;  // None has been postponed.
  for (auto entry = waiters_.begin(); entry != waiters_.end();) {
    const Position position = entry->first;
    Waiter& waiter = entry->second;
    const uint64_t client = waiter.command.caller.client;
    const bool follows = position.is_command
                             ? clients_ahead.contains(client)
                             : waiter.kind == Kind::kLock && ahead.Conflicts(waiter.claim);
    const ColdValues& cold = waiter.command.cold;
    const bool asks = cold.is_postponed ? has_room : !follows;
    const bool has_values = asks ? HasValues(waiter.command, is_first) : !cold.is_postponed;
    has_room = has_room && (has_values || !cold.is_postponed);
    is_first = is_first && has_values;
    const bool yields = !follows && waiter.yields_to_owed && IsOwed(waiter.claim);
    if (yields) blocked_at_.reset();  // No lock is released when that wait ends.
    if (follows || !has_values || yields || !MakeWayFor(waiter, position.rank)) {
      if (lock_waiters_ != 0 && !(position.is_command && room_clients_.contains(client)))
        ahead.Add(/*owner=*/0, waiter.claim);
      if (position.is_command) clients_ahead.insert(client);
      ++entry;
      continue;
    }
    if (!may_run(waiter.command)) return blocked_at_.reset();
    served_ = position;
    has_advanced_ = has_advanced_ || (entry == waiters_.begin() && locks_.claims().empty());
    const size_t locks_before = lock_waiters_ - (waiter.kind == Kind::kLock ? 1 : 0);
    run(Take(entry));
    // A command that lacks memory again waits for the next tick, or it could loop here.
    if (const auto back = waiters_.find(position);
        back != waiters_.end() && back->second.command.cold.wanted_bytes != 0)
      return;
    // `ahead` is incomplete for a lock that the reply has caused. The next call starts over.
    if (locks_before == 0 && lock_waiters_ != 0) return blocked_at_.reset();
    entry = waiters_.lower_bound(position);  // The reply may have caused new waiters.
  }
}

void LockQueue::Tick(uint64_t now_ms) {
  constexpr uint64_t kAskAgainMs = 200;  // A link may lose the question or its answer.
  if (has_advanced_) advances_until_ms_ = now_ms + kWaitMsMax;
  has_advanced_ = false;
  bool awaits_room = false;  // This waiter or an earlier one.
  std::vector<Deferred> late;
  for (auto next = waiters_.begin(); next != waiters_.end();) {
    const auto entry = next++;
    const ColdValues& cold = entry->second.command.cold;
    ReplyRoom& room = entry->second.command.room;
    if (room.wanted_bytes != 0 && now_ms >= room.asked_ms + kAskAgainMs) {
      room.asked_ms = now_ms;
      entry->second.command.answer(Outcome::NeedsRoom(room.wanted_bytes));
    }
    if (now_ms + kWaitMsMax >= entry->second.deadline_ms + kOwedWaitMsMax)
      entry->second.yields_to_owed = false;
    awaits_room = awaits_room || cold.wanted_bytes != 0 || room.wanted_bytes != 0;
    const bool advances = entry->first.is_command && (awaits_room || now_ms < advances_until_ms_);
    if (now_ms >= (advances ? cold.last_deadline_ms : entry->second.deadline_ms))
      late.push_back(Take(entry));
  }
  if (awaits_room) advances_until_ms_ = now_ms + kWaitMsMax;
  if (awaits_room || !late.empty()) blocked_at_.reset();
  bool is_disk = false;  // Later commands may have waited only for their client's earlier ones.
  std::map<uint64_t, size_t> wanted_rooms;  // By client.
  for (const Deferred& command : late) {
    const ColdValues& cold = command.cold;
    size_t& room_bytes = wanted_rooms[command.caller.client];
    room_bytes = std::max(room_bytes, command.room.wanted_bytes);
    if (const size_t wanted = std::max(cold.wanted_bytes, room_bytes); wanted != 0) {
      command.answer(Outcome::Refused(resp::LackError(wanted)));
      continue;
    }
    is_disk = is_disk || cold.is_postponed || !cold.have_arrived() ||
              (!cold.handles.empty() && locks_.claims().empty());
    command.answer(Outcome::Of(Outcome::Status::kLocked, is_disk ? kSlowDiskError : kLockedError));
  }
}

std::vector<Deferred> LockQueue::TakeAll() {
  std::vector<Deferred> all;
  while (!empty()) {
    Deferred& command = all.emplace_back(Take(waiters_.begin()));
    command.cold = {};
    command.room.wanted_bytes = 0;
  }
  return all;
}

}  // namespace server
