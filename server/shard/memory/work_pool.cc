#include "server/shard/memory/work_pool.h"

#include <algorithm>
#include <cassert>

namespace server {
namespace {

using base::MemoryUse;

constexpr uint64_t kWaitPeriodMs = 200;  // Waiting work asks twice as often.
constexpr size_t kWaitersMax = 64;       // The others join the queue when they ask again.

bool IsClientWork(MemoryUse use) { return use == MemoryUse::kWork || use == MemoryUse::kRequest; }

}  // namespace

void WorkPool::Update(const Conditions& conditions) {
  const std::lock_guard lock(mutex_);
  if (conditions.now_ms / kWaitPeriodMs != now_ms_ / kWaitPeriodMs) waits_ = {Wait(), waits_[0]};
  now_ms_ = conditions.now_ms;
  std::erase_if(queue_,
                [&](const Waiter& each) { return now_ms_ > each.asked_ms + kWaitPeriodMs; });
  parts_ = conditions.parts;
  available_bytes_ = conditions.available_bytes;
  contents_ = conditions.contents;
  assert(contents_.droppable_bytes <= contents_.data_bytes);
  // A store may have more keys than their part, after an upgrade or with a lower limit. The pool
  // lies above them, or nobody could read them or work them off.
  const uint64_t needed = contents_.program_bytes + DataLeft(/*evicted_bytes=*/0) + parts_.pool;
  ceiling_ = std::max(parts_.limit, std::min(needed, Excess(Survivable(), parts_.overrun())));
  spare_bytes_ = 0;  // Unreserved memory has changed, so the next request measures.
  is_exact_ = false;
}

WorkPool::Totals WorkPool::totals() const {
  const std::lock_guard lock(mutex_);
  return totals_;
}

WorkPool::Wait WorkPool::awaited() const {
  const std::lock_guard lock(mutex_);
  return Awaited();
}

base::MemoryBudget::State WorkPool::state() const {
  const std::lock_guard lock(mutex_);
  return {.limit_bytes = ceiling_,
          .pool_bytes = parts_.work(),
          .request_bytes_max = parts_.request_max(),
          .reserved_bytes = totals_.held,
          .is_awaited = Awaited().bytes != 0 || !queue_.empty()};
}

base::Grant WorkPool::Take(const Request& request) {
  const std::lock_guard lock(mutex_);
  const bool is_possible = request.bytes <= Survivable();
  if (is_possible && (Fits(request) || TakesTurn(request))) {
    totals_.held += request.bytes;
    totals_.unwritten += request.bytes;
    if (IsClientWork(request.use)) totals_.work += request.bytes;
    if (request.use == MemoryUse::kRequest) totals_.requests += request.bytes;
    if (request.waits)
      std::erase_if(queue_, [&](const Waiter& each) { return each.bytes == request.bytes; });
    if (request.waits && request.bytes >= Awaited().bytes) waits_ = {};
    return base::Grant::kYes;
  }
  const uint64_t evicted_bytes = is_possible ? EvictedFor(request) : 0;
  const bool may_fit =
      is_possible && request.held_bytes + request.bytes <= Reachable(request.use, evicted_bytes);
  if (may_fit && request.waits) {
    NoteWait(request, evicted_bytes);
  } else if (request.use != MemoryUse::kReplica) {  // A replica keeps asking.
    ++totals_.refusals;
  }
  return may_fit ? base::Grant::kLater : base::Grant::kNever;
}

void WorkPool::Settle(size_t bytes) {
  const std::lock_guard lock(mutex_);
  assert(bytes <= totals_.unwritten);
  totals_.unwritten -= bytes;
  settled_bytes_ += bytes;
  is_exact_ = false;
}

void WorkPool::Return(MemoryUse use, size_t bytes) {
  const std::lock_guard lock(mutex_);
  assert(bytes <= totals_.held - totals_.unwritten);
  totals_.held -= bytes;
  if (IsClientWork(use)) totals_.work -= bytes;
  if (use == MemoryUse::kRequest) totals_.requests -= bytes;
  assert(totals_.requests <= totals_.work && totals_.work <= totals_.held);
  is_exact_ = false;
}

size_t WorkPool::SpareForReplicas() {
  const std::lock_guard lock(mutex_);
  return Excess(measure_(Survivable(), /*purges=*/true), totals_.unwritten);
}

// The whole need of a script is unknown. It waits for twice the room in which it has failed, and is
// refused once it has failed in all the room that there can be.
size_t WorkPool::PlanRetry(const base::MemoryLack& lack) {
  const std::lock_guard lock(mutex_);
  spare_bytes_ = measure_(ceiling_, /*purges=*/true);
  settled_bytes_ = 0;
  is_exact_ = true;
  const uint64_t evicted_bytes = EvictedFor({MemoryUse::kData, lack.stored_bytes, 0, true});
  const uint64_t most = Reachable(MemoryUse::kWork, evicted_bytes);
  if (lack.needed_bytes > most || lack.stored_bytes > Reachable(MemoryUse::kData, evicted_bytes))
    return 0;
  const uint64_t ended_bytes = Excess(lack.rival_bytes, totals_.held);
  const uint64_t tried =
      Excess(spare_bytes_ + lack.kept_bytes, totals_.unwritten + parts_.upkeep() + ended_bytes);
  // Some memory is always in use, so the work would wait in vain for the very last.
  const uint64_t wanted = lack.needed_bytes > tried
                              ? lack.needed_bytes
                              : std::min(2 * tried, Excess(most, parts_.upkeep()));
  if (wanted <= tried) return 0;
  NoteWait({MemoryUse::kWork, wanted, /*held_bytes=*/0, /*waits=*/true}, evicted_bytes);
  return wanted;
}

bool WorkPool::Fits(const Request& request) {
  // A script takes its copies only when it runs. Too many admitted ones would wait for each other.
  // Nor may they take the room of keys that will return, or the leader would evict those.
  const uint64_t key_bytes = std::max(contents_.data_bytes + KeptForKeys(request),
                                      contents_.is_rebuilding ? contents_.key_part_bytes : 0);
  const uint64_t lasting = contents_.program_bytes + key_bytes + parts_.upkeep();
  if (request.use == MemoryUse::kRequest && totals_.requests > request.held_bytes &&
      totals_.requests + request.bytes > Excess(ceiling_, lasting))
    return false;
  // Callers estimate their sizes, so a measurement is trusted for a quarter of what it has found.
  const uint64_t needed = MarginFor(request) + totals_.unwritten + request.bytes;
  if (needed + 4 * settled_bytes_ <= spare_bytes_) return true;
  if (request.use == MemoryUse::kReplica) {
    return needed <= measure_(Survivable(), /*purges=*/false) ||
           needed <= measure_(Survivable(), /*purges=*/true);
  }
  // Hundreds of clients may ask in each tick.
  if (is_exact_ && request.waits && needed > spare_bytes_) return false;
  settled_bytes_ = 0;
  spare_bytes_ = measure_(ceiling_, /*purges=*/false);
  is_exact_ = needed > spare_bytes_;
  if (is_exact_) spare_bytes_ = measure_(ceiling_, /*purges=*/true);
  return needed <= spare_bytes_;
}

// The first bytes of a crowd's requests ask for no memory. They may fill the pool, and only the end
// of those requests frees them. So one small request at a time may pass the limit.
bool WorkPool::TakesTurn(const Request& request) const {
  const bool is_alone = totals_.unwritten < request.held_bytes + parts_.upkeep() / 4;
  const bool is_small = request.held_bytes + request.bytes <= parts_.upkeep();
  const uint64_t limit = std::min(ceiling_ + parts_.overrun(), Survivable());
  return request.use == MemoryUse::kRequest && request.waits && is_alone && is_small &&
         contents_.unreserved_bytes > parts_.work() / 2 &&
         request.bytes <= measure_(limit, /*purges=*/false);
}

// The memory below the ceiling that the request must leave free now.
uint64_t WorkPool::MarginFor(const Request& request) const {
  const uint64_t kept = KeptFrom(request.use);
  if (request.use == MemoryUse::kData)
    return std::max(parts_.upkeep(), Excess(kept, totals_.work + contents_.unreserved_bytes));
  if (!IsClientWork(request.use)) return kept;
  // Work that has begun does not queue, because the first in the queue may wait for its end.
  const bool queues = request.use == MemoryUse::kRequest && request.waits &&
                      request.held_bytes == 0 && !queue_.empty() &&
                      request.bytes != queue_.front().bytes;
  return kept + KeptForKeys(request) + (queues ? queue_.front().bytes : 0);
}

// One piece of work may borrow all that the keys do not use. A crowd leaves them half of that, or
// each write would evict, and the crowd would borrow that room too.
uint64_t WorkPool::KeptForKeys(const Request& request) const {
  // Unlike a request, one piece of work may hold several reservations.
  if (request.use != MemoryUse::kRequest)
    return Excess(totals_.work - totals_.requests, request.held_bytes + parts_.work());
  const uint64_t part =
      std::min(contents_.key_part_bytes, Excess(ceiling_, contents_.program_bytes + parts_.pool));
  return std::min(Excess(totals_.requests, request.held_bytes),
                  Excess(part, contents_.data_bytes) / 2);
}

// The same once all other work has ended.
uint64_t WorkPool::KeptFrom(MemoryUse use) const {
  if (use == MemoryUse::kUpkeep || use == MemoryUse::kReplica) return 0;
  if (use != MemoryUse::kData || contents_.evicts) return parts_.upkeep();
  // The partitions keep their keys out of the pool. This bound is for what they do not see grow,
  // and it allows for the copies of a write, which a measurement cannot tell from its keys.
  const uint64_t kept = ceiling_ - parts_.limit + parts_.pool - parts_.overfill();
  return std::max(parts_.upkeep(), Excess(kept, contents_.droppable_bytes));
}

uint64_t WorkPool::EvictedFor(const Request& request) const {
  const uint64_t total = request.held_bytes + request.bytes;
  if (!contents_.evicts || request.use == MemoryUse::kRequest) return 0;
  // A refused write waits as work, for the room that PlanRetry has begun to make.
  if (request.use == MemoryUse::kWork)
    return request.bytes >= Awaited().evicted_bytes ? Awaited().evicted_bytes : 0;
  if (request.use == MemoryUse::kData || request.use == MemoryUse::kReplica)
    return request.bytes <= parts_.write_max() ? request.bytes : 0;
  const bool exceeds_pool = total > parts_.work() - parts_.upkeep();
  return exceeds_pool && total <= parts_.write_max() ? total + parts_.upkeep() - parts_.work() : 0;
}

// The least that the data can come to.
uint64_t WorkPool::DataLeft(uint64_t evicted_bytes) const {
  const uint64_t undroppable = contents_.data_bytes - contents_.droppable_bytes;
  if (!contents_.evicts) return undroppable;
  return std::min(undroppable,
                  std::max(Excess(contents_.key_part_bytes, evicted_bytes), parts_.keys_min()));
}

// The most that one piece of work can have once all other work has ended.
uint64_t WorkPool::Reachable(MemoryUse use, uint64_t evicted_bytes) const {
  const uint64_t limit = use == MemoryUse::kReplica ? Survivable() : ceiling_;
  const uint64_t spare = limit == ceiling_ ? spare_bytes_ : measure_(limit, /*purges=*/false);
  uint64_t bytes = spare + totals_.held - totals_.unwritten;
  if (contents_.program_bytes != 0)
    bytes = std::max(bytes, Excess(limit, contents_.program_bytes + DataLeft(evicted_bytes)));
  return Excess(bytes, KeptFrom(use));
}

uint64_t WorkPool::Survivable() const {
  return std::max(parts_.limit, MemoryParts::SurvivableIn(available_bytes_));
}

WorkPool::Wait WorkPool::Awaited() const {
  return {.bytes = std::max(waits_[0].bytes, waits_[1].bytes),
          .evicted_bytes = std::max(waits_[0].evicted_bytes, waits_[1].evicted_bytes),
          .dropped_bytes = std::max(waits_[0].dropped_bytes, waits_[1].dropped_bytes)};
}

void WorkPool::NoteWait(const Request& request, uint64_t evicted_bytes) {
  assert(evicted_bytes <= request.held_bytes + request.bytes);
  Wait& wait = waits_[0];
  wait.bytes = std::max<uint64_t>(wait.bytes, request.bytes);
  wait.evicted_bytes = std::max(wait.evicted_bytes, evicted_bytes);
  if (contents_.droppable_bytes != 0) {
    // Dropping leaves holes, which count as unreserved work. They must not drop all values.
    const uint64_t work = std::max<uint64_t>(totals_.work, request.held_bytes) + request.bytes +
                          std::min(contents_.unreserved_bytes, parts_.pool / 2);
    wait.dropped_bytes =
        std::max(wait.dropped_bytes, Excess(work + parts_.upkeep(), parts_.work()));
  }
  // Only the pool is promised. Larger work waits for free memory, and holds up nobody.
  if (!IsClientWork(request.use) || request.bytes > parts_.work()) return;
  const auto same = std::ranges::find(queue_, request.bytes, &Waiter::bytes);
  if (same != queue_.end()) {
    same->asked_ms = now_ms_;
  } else if (queue_.size() < kWaitersMax) {
    queue_.push_back({request.bytes, now_ms_});
  }
}

}  // namespace server
