#include "server/client/request_memory.h"

#include <algorithm>
#include <utility>

#include "server/partition/execution/request_copies.h"

namespace server {
namespace {

constexpr size_t kBytesPerArgument = 16;  // In each copy.
constexpr size_t kRequestStepBytes = 256 << 10;
constexpr size_t kGuessedBytesMax = 4 << 20;

size_t AnnouncedSize(const resp::Parser::Partial& request) {
  return request.announced_bytes + kBytesPerArgument * request.arguments;
}

size_t ReceivedSize(const resp::Parser::Partial& request) {
  return request.received_bytes + kBytesPerArgument * request.arguments;
}

size_t WholeSize(const resp::Parser::Partial& request) {
  return AnnouncedSize(request) + (request.later_arguments != 0 ? kRequestStepBytes : 0);
}

// Generous, because a request that outgrows it has to wait while it holds memory.
size_t GuessedSize(const resp::Parser::Partial& request) {
  const size_t average = AnnouncedSize(request) / std::max<size_t>(request.arguments, 1);
  return AnnouncedSize(request) + request.later_arguments * 2 * std::min(average, kGuessedBytesMax);
}

}  // namespace

size_t RequestMemory::BytesFor(const ShardState& state, const resp::Parser::Partial& request) {
  return WholeSize(request) * RequestCopies(state.clustered(), state.shards);
}

size_t RequestMemory::MissingFor(size_t request_bytes) const {
  const size_t bytes = request_bytes * RequestCopies(state_.clustered(), state_.shards);
  return bytes - std::min(bytes, memory_.bytes());
}

bool RequestMemory::MustCover(const resp::Parser::Partial& request, size_t share_bytes) const {
  return reading() || (request.received_bytes >= kUnaskedBytes &&
                       GuessedSize(request) > std::min(base::kUnreservedBytes, share_bytes));
}

bool RequestMemory::Covers(const resp::Parser::Partial& request) const {
  return MissingFor(AnnouncedSize(request)) == 0;
}

base::Grant RequestMemory::Cover(const resp::Parser::Partial& request) {
  if (!reading()) memory_ = base::Reservation(state_.memory, base::MemoryUse::kRequest);
  request_.received_bytes = request.received_bytes;
  const base::Grant grant =
      MissingFor(ReceivedSize(request)) == 0 ? base::Grant::kYes : Ask(request);
  if (grant == base::Grant::kYes) {
    memory_.Settle(request.received_bytes -
                   std::exchange(request_.settled_bytes, request.received_bytes));
    request_.deadline_ms = 0;
    request_.has_reserved = true;
    return grant;
  }
  const uint64_t now_ms = state_.time.monotonic_ms;
  if (request_.deadline_ms == 0) request_.deadline_ms = now_ms + kMemoryWaitMs;
  if (grant == base::Grant::kNever || now_ms >= request_.deadline_ms) {
    Abandon();
    return base::Grant::kNever;
  }
  if (!has_priority_) memory_.ShrinkTo(request.received_bytes);
  return grant;
}

base::Grant RequestMemory::Ask(const resp::Parser::Partial& request) {
  const size_t received = ReceivedSize(request);
  if (request_.is_slow) return memory_.GrowOrWait(MissingFor(received + kRequestStepBytes));
  if (!request_.has_reserved && !has_priority_ && GuessedSize(request) <= kGuessedBytesMax) {
    const base::Grant grant = memory_.GrowOrWait(MissingFor(GuessedSize(request)));
    if (grant != base::Grant::kNever) return grant;
  }

  const size_t whole = WholeSize(request);
  if (!has_priority_) {
    auto& is_taken = state_.counters.request_has_priority;
    const size_t spare = state_.memory.state().pool_bytes;
    if (request_.deadline_ms == 0 && !is_taken && memory_.Grow(MissingFor(whole) + spare)) {
      memory_.ShrinkTo(memory_.bytes() - spare);
      return base::Grant::kYes;
    }
    if (is_taken.exchange(true)) {
      // The request with priority may be waiting for what this one has received.
      const bool may_finish = request_.has_reserved && request.later_arguments == 0;
      return may_finish && memory_.Grow(MissingFor(whole)) ? base::Grant::kYes
                                                           : base::Grant::kLater;
    }
    has_priority_ = true;
  }
  return memory_.GrowOrWait(MissingFor(whole));
}

void RequestMemory::KeepUntil(uint64_t marks) {
  kept_.push_back({marks, request_.received_bytes, std::move(memory_)});
  Abandon();
}

void RequestMemory::Release(uint64_t marks_released) {
  std::erase_if(kept_, [=](const Kept& kept) { return kept.marks <= marks_released; });
}

void RequestMemory::Abandon() {
  memory_.ShrinkTo(0);
  request_ = {};
  EndPriority();
}

void RequestMemory::EndPriority() {
  if (std::exchange(has_priority_, false)) state_.counters.request_has_priority = false;
}

void RequestMemory::OnSecond() {
  for (Kept& kept : kept_) {  // It may wait for memory, or its reply behind a slow reader's.
    kept.memory.Settle();
    kept.memory.ShrinkTo(kept.request_bytes);
  }
  const bool is_read = reading() && request_.deadline_ms == 0;
  const size_t before =
      std::exchange(request_.bytes_a_second_ago, is_read ? request_.received_bytes : 0);
  if (!is_read || before == 0) return;
  request_.is_slow =
      request_.received_bytes - before < std::max(kRequestStepBytes, memory_.bytes() / 64);
  if (!request_.is_slow) return;
  memory_.ShrinkTo(request_.received_bytes);
  EndPriority();
}

}  // namespace server
