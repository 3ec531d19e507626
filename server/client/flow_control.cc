// Connection: how much of a client's input and output waits here.
//
// A client may send all of its commands before it reads the first reply. Once many replies wait, no
// more of its commands run, but what it sends is still read and kept: otherwise each side would
// wait for the other for ever.
#include <algorithm>
#include <utility>

#include "server/client/client_session.h"
#include "server/logging/logging.h"
#include "server/shard/shard.h"

namespace server {
namespace {

// A client's commands do not run while so much waits for it.
constexpr size_t kOutputPauseBytes = 64 << 20;
constexpr size_t kOutputPauseBytesUnauthenticated = 16 << 10;  // CVE-2025-21605
// Nor while so many of its replies are still to come from elsewhere: a pipeline of forwarded
// commands must not grow without bound.
constexpr size_t kRepliesMissingMax = 10'000;
// The bounds are lower where commands are forwarded, because all clients share one link.
constexpr size_t kForwardedCallsMax = 256;
constexpr size_t kForwardedBytesMax = 4 << 20;

// Of the input of a client that reads slowly so much is kept, and the rest waits on its side.
constexpr size_t kInputWhileOutputWaitsMax = 64 << 20;
constexpr size_t kInputUnauthenticatedMax = 16 << 10;
// Of a client whose command waits so much is read, to learn that it has left.
constexpr size_t kInputWhileHeldMax = 1 << 20;
// One that has taken nothing for so long probably reads nothing before it has sent everything.
constexpr uint64_t kStalledMs = 5000;

}  // namespace

bool Connection::TakesMore() const {
  const bool forwarded_much =
      output_.unfilled() >= kForwardedCallsMax || forwarded_bytes_ >= kForwardedBytesMax;
  if (forwarded_much && shard_.settings().cluster_enabled && Forwards()) return false;
  const size_t limit = IsTrusted() ? kOutputPauseBytes : kOutputPauseBytesUnauthenticated;
  return !held_ && !yielded_ && output_bytes() < limit && output_.unfilled() < kRepliesMissingMax;
}

// How much input is kept while no commands run.
size_t Connection::InputMax() const {
  if (!IsTrusted()) return kInputUnauthenticatedMax;
  const auto limit = static_cast<size_t>(shard_.settings().client_query_buffer_limit);
  if (stalled_) return limit + 1;  // Beyond the limit RunCommands closes it.
  // Half of the limit: what one read brings must not exceed it.
  if (held_) return std::min(kInputWhileHeldMax, limit / 2);
  return output_bytes() < kOutputPauseBytes ? 0 : std::min(kInputWhileOutputWaitsMax, limit / 2);
}

void Connection::PauseOrResume() {
  if (!ended() && unread_ && TakesMore()) {
    shard_.RefreshMonotonicTime();  // Leases are checked anew, as for commands that just came.
    RunCommands();
  }
  StartOrStopReading();
}

void Connection::StartOrStopReading() {
  if (closed() || half_closed_) return;
  // An ended session is read to learn that the client has left.
  const bool want = ended() || !unread_ || input_bytes() < InputMax();
  if (want == reading_) return;
  if (want) {
    reading_ = StartReading();
  } else {
    socket_->StopReading();
    reading_ = false;
  }
}

void Connection::Resume() {
  yielded_ = false;
  shard_.WantsFlush(*this);
}

void Connection::OnSecond() {
  CheckOutputLimits();
  if (closed()) return;
  WatchProgress();
  if (closed()) return;
  // As in Redis, only a client that could send commands is idle.
  const int64_t timeout_ms = shard_.settings().timeout * 1000;
  const bool waits = held_ || monitors || subscriptions.any();
  if (timeout_ms != 0 && !waits && shard_.wall_ms() - last_active_ms > timeout_ms) Close();
}

// Finds out whether a client whose commands wait for it to read replies does so.
void Connection::WatchProgress() {
  const uint64_t now_ms = shard_.monotonic_ms();
  const size_t unsent = sending_bytes_ > 0 ? socket_->unsent_bytes() : 0;
  const bool progressed = unsent != std::exchange(unsent_bytes_, unsent);
  if (progressed) last_active_ms = shard_.wall_ms();
  const bool waits = unread_ && (sending_bytes_ > 0 || key_wait);
  if (progressed || !waits) progressed_at_ms_ = now_ms;
  stalled_ = now_ms - progressed_at_ms_ >= kStalledMs;
  if (stalled_ && !IsTrusted()) return CloseBecause("it does not read its replies");
  StartOrStopReading();
}

// Output buffer limits as Redis has them for normal clients. The shard asks each second too: a soft
// limit's time runs out without anything happening here.
void Connection::CheckOutputLimits() {
  // Redis has no limit for MONITOR by default, so one that is not read takes all memory.
  const bool listens = subscriptions.any() || monitors;
  const ClientClass client_class = listens ? kPubSubClient : kNormalClient;
  const OutputBufferLimit& limit = shard_.settings().client_output_buffer_limit[client_class];
  const auto waiting = static_cast<int64_t>(output_bytes());
  constexpr std::string_view kWhy = "its replies exceed client-output-buffer-limit";
  if (limit.hard_bytes != 0 && waiting > limit.hard_bytes) return CloseBecause(kWhy);
  if (limit.soft_bytes == 0 || waiting <= limit.soft_bytes) {
    over_soft_limit_since_ms_ = 0;
    return;
  }
  if (over_soft_limit_since_ms_ == 0) over_soft_limit_since_ms_ = shard_.wall_ms();
  if (shard_.wall_ms() - over_soft_limit_since_ms_ > limit.soft_seconds * 1000) CloseBecause(kWhy);
}

void Connection::CloseBecause(std::string_view why) {
  if (closed()) return;
  logging::Warn("closing client {} at {}: {}", id, address, why);
  Close();
}

}  // namespace server
