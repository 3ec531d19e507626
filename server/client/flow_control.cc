#include "server/client/flow_control.h"

#include <algorithm>
#include <utility>

#include "server/client/user_checks.h"

namespace server {
namespace {

// No commands run while this much output waits,
constexpr size_t kOutputPauseBytes = 64 << 20;
// or while this many replies, or those to this many bytes of commands, are still to come.
constexpr size_t kAwaitedMax = 10'000;
constexpr size_t kForwardedBytesMax = 4 << 20;
// The bound is lower where commands are forwarded, because all clients share one link, and
// where they may wait for the one disk.
constexpr size_t kSharedCallsMax = 256;

constexpr size_t kInputWhileOutputWaitsMax = 64 << 20;
constexpr size_t kInputUnauthenticatedMax = 16 << 10;
// A held session reads a little, in order to notice a disconnect.
constexpr size_t kInputWhileHeldMax = 1 << 20;
// A client that has read nothing for this long probably sends everything first.
constexpr uint64_t kStalledMs = 5000;

// Under maxmemory-process, the replies of a few slow clients must not fill the pool.
size_t OutputPauseBytes(const Settings& settings) {
  const uint64_t limit = settings.process_bytes_max();
  return limit == 0 ? kOutputPauseBytes
                    : std::clamp<size_t>(limit / 512, 256 << 10, kOutputPauseBytes);
}

}  // namespace

bool FlowControl::MayRunMore() {
  // A pipeline waits for its own replies, so nothing is refused and each client keeps advancing.
  if (state_.log_memory_full && replies_.queue().waits()) return false;
  if (const size_t bytes = replies_.forwarded_bytes();
      bytes >= Replies::kLittleForwardedBytes && (bytes >= ForwardedBytesMax() || !CoverBuffers()))
    return false;
  if (replies_.awaited() >= kSharedCallsMax && (state_.settings->tiering != TieringMode::kNo ||
                                                (state_.clustered() && Forwards(state_, session_))))
    return false;
  return !status_.held() && !IsTooMuchOutput(replies_.queue().size()) &&
         replies_.awaited() < kAwaitedMax;
}

// A store grants reservations until it is full. A crowd must not take all that just to run ahead.
size_t FlowControl::ForwardedBytesMax() const {
  constexpr uint64_t kPartsOfLimit = 32;  // The sessions of all threads share one.
  const ForwardingSessions& sessions = replies_.forwarding_sessions();
  const uint64_t limit = sessions.count <= 1 ? 0 : state_.settings->process_bytes_max();
  if (limit == 0) return kForwardedBytesMax;
  const size_t shared = limit / (kPartsOfLimit * state_.shards);
  // The first sessions of a crowd have taken larger shares, and still hold them.
  const size_t left = replies_.forwarded_bytes() + shared - std::min(shared, sessions.bytes);
  return std::min({shared / sessions.count, left, kForwardedBytesMax});
}

bool FlowControl::IsTooMuchOutput(size_t queued_bytes) {
  const size_t bytes = queued_bytes + stalled_.size();
  if (bytes < kSmallBytes) return false;
  if (!IsTrusted(state_, session_)) return true;  // CVE-2025-21605
  if (bytes >= OutputPauseBytes(*state_.settings) + ReplacedInputBytes()) return true;
  // Each piece of a source moves the replies behind it.
  if (replies_.queue().source_bytes() != 0 && !session_.subscriptions.any() &&
      QueuedBytes() > 4 * base::kUnreservedBytes)
    return true;
  if (session_.is_replica() || CoverBuffers()) return false;
  // If waiting commands hold most of the reservation, only running them can free it.
  return memory_.bytes() < BufferedBytes() + 2 * base::kUnreservedBytes;
}

void FlowControl::AddStalled(TextRest part) {
  if (stalled_.empty())
    parsed_before_stall_ = session_.info.received_bytes - static_cast<int64_t>(backlog_bytes_);
  stalled_.Add(std::move(part));
}

// Behind a full socket, replies may take the memory that their commands would take otherwise. A
// quarter of the waiting input is added, so that a few large replies do not stop many small ones.
size_t FlowControl::ReplacedInputBytes() const {
  if (stalled_.empty()) return 0;
  const auto waiting = static_cast<int64_t>(backlog_bytes_ + replies_.forwarded_bytes());
  const int64_t answered = session_.info.received_bytes - parsed_before_stall_ - waiting;
  return static_cast<size_t>(
             std::clamp<int64_t>(answered, 0, state_.settings->client_query_buffer_limit)) +
         backlog_bytes_ / 4;
}

// Adjusts the reservation to the buffers. They exist already, so a refusal only stops their growth.
bool FlowControl::CoverBuffers() {
  constexpr size_t kStepBytesMax = 1 << 20;
  // Half-queued transactions would fill the share of work, and then wait for each other.
  const size_t queued_bytes = status_.Has(Hold::kRequestMemory) ? 0 : session_.multi.queued_bytes;
  const size_t bytes = BufferedBytes() + backlog_bytes_ + queued_bytes +
                       std::min(replies_.forwarded_bytes(), kForwardedBytesMax);
  if (bytes < kSmallBytes) {
    memory_.ShrinkTo(0);
    return true;
  }
  memory_.ShrinkTo(bytes + base::kUnreservedBytes);
  while (memory_.bytes() < bytes) {
    const size_t step =
        std::clamp(bytes - memory_.bytes(), std::min(bytes, base::kUnreservedBytes), kStepBytesMax);
    if (memory_.GrowOrWait(step) != base::Grant::kYes) return false;
    memory_.Settle();
  }
  return true;
}

bool FlowControl::TakesInput(size_t input_bytes) {
  return !status_.Has(Hold::kRequestMemory) && input_bytes < InputMax() &&
         (input_bytes < kSmallBytes || CoverBuffers());
}

size_t FlowControl::InputMax() {
  if (!IsTrusted(state_, session_)) return kInputUnauthenticatedMax;
  const auto limit = static_cast<size_t>(state_.settings->client_query_buffer_limit);
  if (sends_first_) return limit + 1;  // CheckInput then closes the session.
  // Half of the limit leaves space for one more read.
  if (status_.held()) return std::min(kInputWhileHeldMax, limit / 2);
  if (!IsTooMuchOutput(replies_.queue().size())) return 0;
  return std::min(kInputWhileOutputWaitsMax, limit / 2);
}

// As in Redis, the commands that are queued for EXEC count as input.
void FlowControl::CheckInput(size_t input_bytes, size_t backlog_bytes) {
  backlog_bytes_ = backlog_bytes;
  const auto bytes = static_cast<int64_t>(input_bytes + session_.multi.queued_bytes);
  if (bytes <= state_.settings->client_query_buffer_limit) return;
  if (!status_.closed()) counters_.closed_for_input.Add();
  status_.Close({CloseReason::Kind::kLimit, "what it has sent exceeds client-query-buffer-limit"});
}

void FlowControl::CheckLimitedOutput() {
  if (session_.is_replica()) return;  // Its unsent output is in the shared backlog.
  if (replies_.has_lost_push() && !status_.closed()) [[unlikely]] {
    counters_.evicted_clients.Add();
    return status_.Close({CloseReason::Kind::kLimit, "there is no memory for its messages"});
  }
  const OutputBufferLimit& limit = OutputLimitOf(state_, session_);
  const auto bytes = static_cast<int64_t>(output_bytes() - replies_.queue().estimated_bytes());
  if (output_bytes() + memory_.bytes() >= kSmallBytes) (void)CoverBuffers();
  bool exceeded = limit.hard_bytes != 0 && bytes > limit.hard_bytes;
  if (limit.soft_bytes == 0 || bytes <= limit.soft_bytes) {
    over_soft_limit_since_ms_ = 0;
  } else if (over_soft_limit_since_ms_ == 0) {
    over_soft_limit_since_ms_ = state_.time.wall_ms;
  } else if (state_.time.wall_ms - over_soft_limit_since_ms_ > limit.soft_seconds * 1000) {
    exceeded = true;
  }
  if (!exceeded || status_.closed()) return;
  counters_.closed_for_output.Add();
  status_.Close({CloseReason::Kind::kLimit, "its replies exceed client-output-buffer-limit"});
}

// On a full node, other clients may be waiting for the memory that this one holds.
void FlowControl::CloseIfHoarding(bool progressed) {
  const size_t pinned_bytes = replies_.queue().PinnedBytes();
  const size_t pieces = replies_.queue().source_bytes() != 0 ? OutputSource::kWriteBytesMax : 0;
  const size_t held_bytes = BufferedBytes() + backlog_bytes_;
  // MessageBacklog bounds what subscribers hold together.
  const size_t free_bytes = session_.subscriptions.any() ? base::kUnreservedBytes : kSmallBytes / 4;
  const bool holds = Hoarding::Pins(pinned_bytes) || held_bytes > free_bytes + pieces;
  const bool is_stalled = holds && !progressed && !stalled_.empty();
  if (!hoarding_.IsOverdue(is_stalled, pinned_bytes, state_.memory)) return;
  if (status_.closed() || session_.is_replica() || session_.modes.no_evict) return;
  counters_.evicted_clients.Add();
  status_.Close({CloseReason::Kind::kLimit, "it reads too slowly while memory is short"});
}

void FlowControl::OnSecond(size_t acknowledged, bool backlog) {
  // A soft limit expires without any event, and a client with little output may have lost a push.
  CheckLimitedOutput();

  const IterationTime& now = state_.time;
  const bool progressed = acknowledged != std::exchange(acknowledged_, acknowledged);
  if (progressed) session_.info.last_active_ms = now.wall_ms;
  if (!session_.is_replica()) (void)CoverBuffers();
  // A client that is still sending its pipeline cannot read yet.
  const int64_t received = session_.info.received_bytes;
  const int64_t arrived = received - std::exchange(received_a_second_ago_, received);
  CloseIfHoarding(progressed || std::cmp_greater_equal(arrived, kSmallBytes));
  const bool stuck = backlog && (!stalled_.empty() || session_.key_wait);
  if (progressed || !stuck) progressed_at_ms_ = now.monotonic_ms;
  sends_first_ = now.monotonic_ms - progressed_at_ms_ >= kStalledMs;
  if (sends_first_ && !IsTrusted(state_, session_))
    return status_.Close({CloseReason::Kind::kLimit, "it does not read its replies"});

  // As in Redis, the idle timeout applies only to a client that could send commands.
  const int64_t timeout_ms = state_.settings->timeout * 1000;
  const bool waits = status_.held() || session_.modes.monitors || session_.is_replica() ||
                     session_.subscriptions.any();
  if (timeout_ms != 0 && !waits && now.wall_ms - session_.info.last_active_ms > timeout_ms)
    status_.Close();
}

}  // namespace server
