#include "server/transaction/participant/lock_queue.h"

#include <algorithm>
#include <cassert>
#include <set>
#include <utility>

#include "server/call/errors.h"
#include "server/call/key_positions.h"
#include "server/partition/execution/partition_call.h"

namespace server {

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
      claimed_(hash_seed_) {}

bool LockQueue::MayDelay(const Command& command, std::span<const std::string_view> args,
                         uint64_t client) const {
  bool delays = clients_.contains(client) || (command.flags & kAllKeys) != 0 || IsScript(command);
  (void)ForEachKey(command, args, [&](std::string_view key) {
    delays = delays || locks_.claims().Conflicts(key, MayChangeKeys(command));
  });
  return delays;
}

bool LockQueue::Delay(Deferred& command, uint64_t now_ms) {
  if (empty() && locks_.claims().empty()) return false;
  Claim claim = ClaimOf(command);
  if (!clients_.contains(command.caller.client) && !locks_.claims().Conflicts(claim)) return false;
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
  if (!claimed_.Conflicts(claim) && locks_.MakeWayFor(claim, lock.rank, lock.id)) return false;
  Add(lock.rank, {Kind::kLock, std::move(command), claim, lock.id, now_ms + kWaitMsMax});
  return true;
}

bool LockQueue::IsFreeFor(const StepRequest& lock) {
  NoteRank(lock.rank);
  return !claimed_.Conflicts(lock.lock.claim) && !locks_.claims().Conflicts(lock.lock.claim);
}

void LockQueue::NoteRank(const Rank& rank) {
  highest_ = empty() && locks_.claims().empty() ? rank : std::max(highest_, rank);
}

void LockQueue::Add(const Rank& rank, Waiter waiter) {
  if (waiters_.size() >= waiters_max_ || bytes_ > bytes_max_)
    return waiter.command.answer(Outcome::Of(Outcome::Status::kLocked));
  const Position position{rank, waiter.kind != Kind::kLock, ++arrivals_};
  bytes_ += waiter.command.capped_bytes();
  claimed_.Add(position.arrival, waiter.claim);
  if (position.is_command) ++clients_[waiter.command.caller.client];
  if (waiter.kind != Kind::kCommand) blocked_at_.reset();
  waiters_.emplace(position, std::move(waiter));
}

Deferred LockQueue::Take(Waiters::iterator entry) {
  Deferred command = std::move(entry->second.command);
  bytes_ -= command.capped_bytes();
  claimed_.Remove(entry->first.arrival, entry->second.claim);
  if (entry->first.is_command && --clients_[command.caller.client] == 0)
    clients_.erase(command.caller.client);
  waiters_.erase(entry);
  assert(!waiters_.empty() || (bytes_ == 0 && clients_.empty() && claimed_.empty()));
  return command;
}

bool LockQueue::MakeWayFor(const Waiter& waiter, const Rank& rank) {
  if (waiter.kind == Kind::kScan) return !locks_.HasPreparedUpTo(rank);
  return locks_.MakeWayFor(waiter.claim, rank, waiter.id);
}

void LockQueue::Serve(base::FunctionRef<bool(const Deferred&)> may_run,
                      base::FunctionRef<void(Deferred)> run) {
  if (std::exchange(blocked_at_, locks_.releases()) == locks_.releases()) return;
  // A new lock must not take the keys of earlier waiters, or they could starve.
  Claims ahead(hash_seed_);
  std::set<uint64_t> clients_ahead;
  for (auto entry = waiters_.begin(); entry != waiters_.end();) {
    const Position position = entry->first;
    const Waiter& waiter = entry->second;
    const bool follows = position.is_command ? clients_ahead.contains(waiter.command.caller.client)
                                             : ahead.Conflicts(waiter.claim);
    if (follows || !MakeWayFor(waiter, position.rank)) {
      ahead.Add(/*owner=*/0, waiter.claim);
      if (position.is_command) clients_ahead.insert(waiter.command.caller.client);
      ++entry;
      continue;
    }
    if (!may_run(waiter.command)) return blocked_at_.reset();
    run(Take(entry));
    entry = waiters_.upper_bound(position);  // The reply may have caused new waiters.
  }
}

void LockQueue::Tick(uint64_t now_ms) {
  std::vector<Deferred> late;
  for (auto next = waiters_.begin(); next != waiters_.end();) {
    const auto entry = next++;
    if (now_ms >= entry->second.deadline_ms) late.push_back(Take(entry));
  }
  if (!late.empty()) blocked_at_.reset();
  for (const Deferred& command : late) command.answer(Outcome::Of(Outcome::Status::kLocked));
}

std::vector<Deferred> LockQueue::TakeAll() {
  std::vector<Deferred> all;
  while (!empty()) all.push_back(Take(waiters_.begin()));
  return all;
}

}  // namespace server
