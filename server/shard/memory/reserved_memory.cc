#include "server/shard/memory/reserved_memory.h"

#include <algorithm>
#include <cassert>

#include "server/shard/memory/process_budget.h"

namespace server {
namespace {

uint64_t StepOf(uint64_t limit) { return std::min<uint64_t>(limit / 64, 16 << 20); }

bool IsTemporary(base::MemoryUse use) {
  return use == base::MemoryUse::kWork || use == base::MemoryUse::kRetry ||
         use == base::MemoryUse::kWrite;
}

}  // namespace

void ReservedMemory::Update(const Conditions& conditions) {
  constexpr uint64_t kPeriodMs = 200;  // A waiting caller asks twice as often.
  const std::lock_guard lock(mutex_);
  if (conditions.now_ms / kPeriodMs != conditions_.now_ms / kPeriodMs)
    awaited_bytes_ = {0, awaited_bytes_[0]};
  conditions_ = conditions;
  loaded_bytes_ = 0;
  spare_bytes_ = 0;  // Unreserved memory has changed, so the next request measures.
  is_exact_ = false;
}

ReservedMemory::Totals ReservedMemory::totals() const {
  const std::lock_guard lock(mutex_);
  Totals totals = totals_;
  totals.awaited = std::max(awaited_bytes_[0], awaited_bytes_[1]);
  return totals;
}

base::Grant ReservedMemory::Take(const Request& request) {
  const std::lock_guard lock(mutex_);
  const bool is_possible = request.bytes <= LimitFor(request.use);
  const bool is_alone = totals_.unwritten < request.held_bytes + StepOf(conditions_.limit) / 4;
  if (is_possible && (Fits(request) || (is_alone && FitsAboveLimit(request)))) {
    totals_.held += request.bytes;
    totals_.unwritten += request.bytes;
    if (IsTemporary(request.use)) totals_.temporary += request.bytes;
    if (request.use == base::MemoryUse::kWrite) totals_.writes += request.bytes;
    if (request.use == base::MemoryUse::kRetry) totals_.retries += request.bytes;
    for (uint64_t& awaited : awaited_bytes_) {
      if (request.waits && awaited <= request.bytes) awaited = 0;
    }
    return base::Grant::kYes;
  }
  const bool has_rival = totals_.writes > request.held_bytes;
  const bool may_fit =
      is_possible && (MayFitLater(request) || (has_rival && FitsAboveLimit(request)));
  if (!may_fit || !request.waits) {
    if (request.use != base::MemoryUse::kReplica) ++totals_.refusals;  // A replica keeps asking.
  } else if (conditions_.evicts && IsWithinShare(request)) {
    awaited_bytes_[0] = std::max(awaited_bytes_[0], AwaitedFor(request));
  }
  return may_fit ? base::Grant::kLater : base::Grant::kNever;
}

void ReservedMemory::Settle(size_t bytes) {
  const std::lock_guard lock(mutex_);
  assert(bytes <= totals_.unwritten);
  totals_.unwritten -= bytes;
  settled_bytes_ += bytes;
  is_exact_ = false;
}

void ReservedMemory::Return(base::MemoryUse use, size_t bytes) {
  const std::lock_guard lock(mutex_);
  assert(bytes <= totals_.held);
  totals_.held -= bytes;
  if (IsTemporary(use)) totals_.temporary -= bytes;
  if (use == base::MemoryUse::kWrite) totals_.writes -= bytes;
  if (use == base::MemoryUse::kRetry) totals_.retries -= bytes;
  is_exact_ = false;
}

size_t ReservedMemory::SpareForReplicas() {
  const std::lock_guard lock(mutex_);
  const uint64_t spare = measure_(LimitFor(base::MemoryUse::kReplica), /*purges=*/true);
  return spare - std::min(spare, totals_.unwritten);
}

size_t ReservedMemory::limit_bytes() const {
  const std::lock_guard lock(mutex_);
  return conditions_.limit;
}

size_t ReservedMemory::PlanRetry(size_t needed_bytes, size_t kept_bytes) {
  std::unique_lock lock(mutex_);
  loaded_bytes_ = std::max(loaded_bytes_, kept_bytes);
  is_exact_ = false;  // The undone run has freed memory that it had not reserved.
  const size_t wanted = RoomForRetry(needed_bytes, kept_bytes);
  lock.unlock();
  return wanted != 0 && AwaitRoom(wanted) != base::Grant::kNever ? wanted : 0;
}

// The whole need of a script is unknown. Each run therefore gets half as much again as the last.
size_t ReservedMemory::RoomForRetry(size_t needed_bytes, size_t kept_bytes) const {
  const uint64_t limit = conditions_.limit;
  if (needed_bytes > limit) return 0;
  const uint64_t measured = measure_(limit, /*purges=*/true);
  const uint64_t spare = Excess(measured, totals_.unwritten + StepOf(limit));
  if (!conditions_.evicts) return needed_bytes > spare ? needed_bytes : 0;

  // The next run takes its memory as work, which must leave more free beyond its share.
  const uint64_t extra = needed_bytes > ShareOf(base::MemoryUse::kWork) ? limit / 16 : 0;
  const uint64_t known = needed_bytes + extra;
  if (known > limit / 2 && known <= ShareOf(base::MemoryUse::kRetry) && known > spare) return known;
  const uint64_t reachable =
      measured + kept_bytes + conditions_.freeable_bytes + totals_.held - totals_.writes;
  const uint64_t most = std::min(limit / 2, Excess(reachable, totals_.unwritten + limit / 32));
  const uint64_t tried = spare + kept_bytes;
  if (needed_bytes > most) return needed_bytes > spare ? needed_bytes : 0;
  // A reply may be as large as the values that were loaded for it. Those can stay for the next run.
  const bool is_for_reply =
      kept_bytes > limit / 8 && needed_bytes > limit / 8 && needed_bytes <= limit / 3;
  if (tried >= most) return is_for_reply ? needed_bytes + extra : 0;
  const uint64_t wanted =
      needed_bytes + extra > tried ? needed_bytes + needed_bytes / 4 + extra : tried + tried / 2;
  return std::min(most, std::max(wanted, StepOf(limit)));
}

// A refused replica gives up its keyspace. Only a kill would be worse.
uint64_t ReservedMemory::LimitFor(base::MemoryUse use) const {
  if (use != base::MemoryUse::kReplica) return conditions_.limit;
  return std::max(conditions_.limit, static_cast<uint64_t>(conditions_.available_bytes) / 32 * 31);
}

// A full store cannot make room for a script's heap and undo log, or for a transaction's queue.
// They are freed when it ends, so they may take a part of the margin that the limit leaves in the
// container or machine.
uint64_t ReservedMemory::OverdraftFor(const Request& request) const {
  if (conditions_.evicts) return 0;
  // A store whose limit is below its data keeps the room of one that is just full. Work lowers the
  // budget for keys, which must not admit more work.
  if (request.use != base::MemoryUse::kData && request.use != base::MemoryUse::kReplica &&
      conditions_.excess_data_bytes > conditions_.limit / 24 + totals_.temporary) {
    return std::min(conditions_.excess_data_bytes - totals_.temporary,
                    LimitFor(base::MemoryUse::kReplica) - conditions_.limit);
  }
  if (request.waits) return 0;
  const uint64_t most = ProcessBudget::OverdraftOf(
      conditions_.limit, static_cast<uint64_t>(conditions_.available_bytes));
  if (request.use == base::MemoryUse::kRetry) return most;
  // New keys and a reply must fit below the limit only once that memory is freed.
  if (request.use == base::MemoryUse::kData)
    return std::min(totals_.retries, most + MarginFor(request));
  if (request.use != base::MemoryUse::kWork) return 0;
  return std::min(most, totals_.retries + std::min(totals_.retries, MarginFor(request)));
}

bool ReservedMemory::Fits(const Request& request) {
  // Callers estimate their sizes, so a measurement is trusted for a quarter of what it has found.
  const uint64_t needed = MarginFor(request) + totals_.unwritten + request.bytes;
  if (needed + 4 * settled_bytes_ <= spare_bytes_) return true;
  if (const uint64_t limit = LimitFor(request.use) + OverdraftFor(request);
      limit != conditions_.limit) {
    return needed <= measure_(limit, /*purges=*/false) ||
           needed <= measure_(limit, /*purges=*/true);
  }
  if (is_exact_ && request.waits) return false;  // Hundreds of clients may ask in each tick.
  settled_bytes_ = 0;
  spare_bytes_ = measure_(conditions_.limit, /*purges=*/false);
  is_exact_ = needed > spare_bytes_;
  if (is_exact_) spare_bytes_ = measure_(conditions_.limit, /*purges=*/true);
  return needed <= spare_bytes_;
}

// The first bytes of many small requests may fill a store, and only their end frees them. They then
// take turns above the limit.
bool ReservedMemory::FitsAboveLimit(const Request& request) const {
  const uint64_t limit = conditions_.limit;
  if (conditions_.evicts || request.use != base::MemoryUse::kWrite || !request.waits ||
      request.held_bytes + request.bytes > limit / 64)
    return false;
  const auto available = static_cast<uint64_t>(conditions_.available_bytes);
  return request.bytes <=
         measure_(limit + ProcessBudget::OverdraftOf(limit, available), /*purges=*/false);
}

// The memory below the limit that the request must leave to others.
uint64_t ReservedMemory::MarginFor(const Request& request) const {
  const uint64_t headroom = conditions_.limit - ProcessBudget::TargetOf(conditions_.limit);
  const uint64_t step = StepOf(conditions_.limit);
  if (request.use == base::MemoryUse::kUpkeep || request.use == base::MemoryUse::kReplica) return 0;
  if (!conditions_.evicts) {
    if (request.use == base::MemoryUse::kRetry && !request.waits) return 0;
    // A full store must read the request that deletes many keys.
    if (request.use == base::MemoryUse::kWrite && totals_.temporary - request.held_bytes < step / 4)
      return 0;
    return request.use == base::MemoryUse::kData ? 3 * step : step;
  }
  return IsWithinShare(request) ? step : headroom;
}

// The most for which a cache evicts. A cold value of over half of the memory must be able to
// return.
uint64_t ReservedMemory::ShareOf(base::MemoryUse use) const {
  if (use == base::MemoryUse::kRetry || use == base::MemoryUse::kUpkeep)
    return std::max(conditions_.limit / 2, conditions_.value_room_bytes);
  return conditions_.limit / (use == base::MemoryUse::kWork ? 8 : 2);
}

// A long pipeline's buffers grow in small steps. To evict for one step in each tick would take
// seconds.
uint64_t ReservedMemory::AwaitedFor(const Request& request) const {
  if (request.use != base::MemoryUse::kWork) return request.bytes;
  const uint64_t rest_of_share = Excess(ShareOf(request.use), totals_.temporary);
  return std::max(request.bytes, std::min(request.held_bytes / 4, rest_of_share));
}

// All temporary memory has the share of work. One write and one retry at a time may take more.
bool ReservedMemory::IsWithinShare(const Request& request) const {
  if (!IsTemporary(request.use)) return request.bytes <= ShareOf(request.use);
  // A client's queued commands and slow replies count as work, and must not starve its large
  // request.
  const uint64_t work = totals_.temporary - totals_.writes;
  uint64_t rivals = Excess(totals_.temporary, request.held_bytes);
  if (request.use == base::MemoryUse::kWrite) rivals = totals_.writes - request.held_bytes;
  if (request.use == base::MemoryUse::kRetry)
    rivals = Excess(work, request.held_bytes + conditions_.limit / 16);
  return rivals <= conditions_.limit / 32
             ? request.held_bytes + request.bytes <= ShareOf(request.use)
             : totals_.temporary + request.bytes <= ShareOf(base::MemoryUse::kWork);
}

bool ReservedMemory::MayFitLater(const Request& request) const {
  uint64_t freed_bytes = Excess(totals_.held, request.held_bytes) + conditions_.transient_bytes;
  // Each request that ends also frees buffers that were too small to reserve.
  if (request.use == base::MemoryUse::kWrite &&
      request.held_bytes + request.bytes <= conditions_.limit / 64)
    freed_bytes += std::min(totals_.writes - request.held_bytes, conditions_.limit / 32);
  // A large write may be the very request that waits, and it holds its memory until it has run.
  if (request.use == base::MemoryUse::kRetry && request.bytes > conditions_.limit / 4)
    freed_bytes = Excess(freed_bytes, totals_.writes);
  if (conditions_.evicts && request.held_bytes + request.bytes <= ShareOf(request.use)) {
    if (request.bytes <= conditions_.limit / 32) return true;
    freed_bytes += conditions_.freeable_bytes + loaded_bytes_;
  }
  // A little memory is always in use. A large request would wait for it in vain.
  if (request.held_bytes + request.bytes > conditions_.limit / 64)
    freed_bytes -= std::min(freed_bytes, conditions_.limit / 256);
  const uint64_t limit = LimitFor(request.use);
  const uint64_t spare =
      limit == conditions_.limit ? spare_bytes_ : measure_(limit, /*purges=*/false);
  return MarginFor(request) + totals_.unwritten + request.bytes <= spare + freed_bytes;
}

}  // namespace server
