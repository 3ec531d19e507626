#include "server/client/reply_retry.h"

#include <algorithm>
#include <utility>

namespace server {

bool ReplyRetry::BeginWait() {
  if (waits_) return false;
  Release();
  const uint64_t now_ms = context_.state.time.monotonic_ms;
  if (attempts_++ == 0) deadline_ms_ = now_ms + kMemoryWaitMs;
  if (now_ms >= deadline_ms_) return false;
  waits_ = true;
  return true;
}

bool ReplyRetry::WaitUntil(std::function<bool()> is_ready, std::function<void()> again) {
  if (!BeginWait()) return false;
  Poll(std::move(is_ready), std::move(again));
  return true;
}

void ReplyRetry::Poll(std::function<bool()> is_ready, std::function<void()> again) {
  const auto check = [this, is_ready = std::move(is_ready), again = std::move(again)] {
    if (context_.state.time.monotonic_ms < deadline_ms_ && !is_ready())
      return Poll(is_ready, again);
    waits_ = false;
    again();
    status_.Activate();
  };
  context_.services.scheduler.After(kMemoryPollMs, status_.lifetime().Guard(check));
}

bool ReplyRetry::Wait(size_t wanted_bytes, std::function<void()> again) {
  if (wanted_bytes == 0 || !BeginWait()) return false;
  // Only an attempt shows whether another node has memory, so attempts become rarer.
  AskAfter(kMemoryPollMs * std::min(attempts_, 10), wanted_bytes, std::move(again));
  return true;
}

// Replies that are on their way or unread hold no reservation, so a little room may come although
// the budget says never. Consecutive commands share one such wait.
bool ReplyRetry::IsFinal(base::Grant grant, size_t wanted_bytes) {
  constexpr size_t kLittleBytes = 1 << 20;
  const uint64_t now_ms = context_.state.time.monotonic_ms;
  if (grant == base::Grant::kYes) refused_ms_ = 0;
  if (grant != base::Grant::kNever) return now_ms >= deadline_ms_;
  if (wanted_bytes > kLittleBytes) return true;
  if (refused_ms_ == 0 || now_ms - refused_ms_ > kMemoryWaitMs) grace_end_ms_ = deadline_ms_;
  refused_ms_ = now_ms;
  return now_ms >= grace_end_ms_;
}

void ReplyRetry::AskAfter(int64_t delay_ms, size_t wanted_bytes, std::function<void()> again) {
  const auto ask = [this, wanted_bytes, again = std::move(again)] {
    // The attempt asks for its memory itself. A surplus stays reserved meanwhile, or all waiting
    // clients would run at once.
    const size_t surplus = std::min<size_t>(wanted_bytes / 2, 4 << 20);
    base::Grant grant = memory_.GrowOrWait(wanted_bytes + surplus);
    if (grant == base::Grant::kNever) grant = memory_.GrowOrWait(wanted_bytes);
    if (!IsFinal(grant, wanted_bytes) && grant != base::Grant::kYes)
      return AskAfter(kMemoryPollMs * (grant == base::Grant::kLater ? 1 : 10), wanted_bytes, again);
    if (grant != base::Grant::kYes) deadline_ms_ = 0;  // One last attempt follows.
    memory_.ShrinkTo(surplus);
    waits_ = false;
    again();
    status_.Activate();
  };
  context_.services.scheduler.After(delay_ms, status_.lifetime().Guard(ask));
}

}  // namespace server
