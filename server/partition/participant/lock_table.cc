#include "server/partition/participant/lock_table.h"

#include <algorithm>
#include <cassert>
#include <set>
#include <utility>

namespace server {

LockHolder* LockTable::Find(const TransactionId& id) {
  const auto found = holders_.find(id);
  return found == holders_.end() ? nullptr : &found->second;
}

LockHolder* LockTable::Find(const TransactionId& id, uint64_t ticket) {
  LockHolder* holder = Find(id);
  return holder != nullptr && holder->ticket == ticket && !holder->decider ? holder : nullptr;
}

LockHolder& LockTable::Add(LockHolder holder, uint64_t term) {
  assert(!holders_.contains(holder.id));
  assert(!claims_.Conflicts(holder.claim));  // The lock queue has made way.
  holder.ticket = term << 32 | ++grants_;
  const TransactionId id = holder.id;
  LockHolder& added = holders_.emplace(id, std::move(holder)).first->second;
  by_ticket_.emplace(added.ticket, &added);
  claims_.Add(added.ticket, added.claim);
  return added;
}

void LockTable::Extend(LockHolder& holder, const Claim& claim) {
  assert(claim.writes == holder.claim.writes);
  assert(!holder.decider);  // A prepared holder waits for no further lock.
  claims_.Add(holder.ticket, claim);
  holder.claim.all = holder.claim.all || claim.all;
  holder.claim.keys.insert(holder.claim.keys.end(), claim.keys.begin(), claim.keys.end());
}

void LockTable::Release(TransactionId id) {
  const LockHolder* holder = Find(id);
  if (holder == nullptr) return;
  claims_.Remove(holder->ticket, holder->claim);
  by_ticket_.erase(holder->ticket);
  holders_.erase(id);
  ++releases_;
  assert(holders_.empty() == claims_.empty());
}

void LockTable::Clear() {
  while (!holders_.empty()) Release(holders_.begin()->first);
}

bool LockTable::MakeWayFor(const Claim& claim, const Rank& rank, const TransactionId& id) {
  std::set<TransactionId> wounded;
  const bool must_wait = claims_.AnyConflict(claim, [&](uint64_t ticket) {
    const LockHolder& holder = *by_ticket_.at(ticket);
    if (holder.id == id) return false;
    wounded.insert(holder.id);
    // An earlier attempt of the same transaction is over, even if its abort was lost.
    return holder.decider || holder.is_pinned ||
           std::tie(holder.rank, id) < std::tie(rank, holder.id);
  });
  if (must_wait) return false;
  for (const TransactionId& each : wounded) Release(each);
  return true;
}

bool LockTable::HoldsUpScan(const Rank& rank) const {
  return std::ranges::any_of(holders_, [&rank](const auto& entry) {
    return entry.second.is_pinned || (entry.second.decider && entry.second.rank <= rank);
  });
}

}  // namespace server
