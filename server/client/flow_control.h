// Limits the input and output that a session buffers, and closes clients that exceed a limit.
//
// A client may send all its commands before it reads a reply. Once many replies wait, no more of
// its commands run, but its input is still read. Otherwise each side would wait for the other.
#pragma once

#include <cstdint>

#include "server/client/replies.h"

namespace server {

class FlowControl {
 public:
  static constexpr size_t kSmallBytes = 16 << 10;  // Smaller buffers reserve no memory.

  FlowControl(const ShardState& state, ShardStats& counters, Session& session,
              SessionStatus& status, const Replies& replies)
      : state_(state), counters_(counters), session_(session), status_(status), replies_(replies) {}

  bool MayRunMore();
  // Whether that much output in the queue, and what waits for the socket, should stop commands.
  bool IsTooMuchOutput(size_t queued_bytes);
  // Whether large replies should stop a batch of commands in its middle.
  bool EndsBatch() {
    const size_t queued_bytes = replies_.queue().size();
    return queued_bytes >= kSmallBytes && IsTooMuchOutput(queued_bytes);
  }
  // Whether more input is buffered while no commands run.
  bool TakesInput(size_t input_bytes);
  // `backlog_bytes` is the part behind the request that is being read.
  void CheckInput(size_t input_bytes, size_t backlog_bytes);
  void CheckOutput() {
    const OutputBufferLimit& limit = OutputLimitOf(state_, session_);
    if (output_bytes() + memory_.bytes() >= kSmallBytes ||
        (limit.hard_bytes | limit.soft_bytes | over_soft_limit_since_ms_) != 0)
      CheckLimitedOutput();
  }
  // `unacknowledged` changes as long as the client reads. With `backlog`, commands wait to run.
  void OnSecond(size_t unacknowledged, bool backlog);

  // Output that has left the queue and waits for the socket.
  size_t sending_bytes() const { return sending_bytes_; }
  void set_sending_bytes(size_t bytes) { sending_bytes_ = bytes; }
  size_t output_bytes() const { return replies_.queue().size() + sending_bytes_; }

 private:
  size_t InputMax();
  size_t BufferedBytes() const { return output_bytes() - replies_.queue().source_bytes(); }
  void CheckLimitedOutput();
  bool CoverBuffers();
  void CloseIfHoarding(bool progressed);

  const ShardState& state_;
  ShardStats& counters_;
  Session& session_;
  SessionStatus& status_;
  const Replies& replies_;
  size_t sending_bytes_ = 0;
  int64_t over_soft_limit_since_ms_ = 0;
  size_t unacknowledged_ = 0;
  uint64_t progressed_at_ms_ = state_.time.monotonic_ms;
  bool stalled_ = false;
  base::Reservation memory_{state_.memory, base::MemoryUse::kWork};
  size_t backlog_bytes_ = 0;
  int unread_seconds_ = 0;
  int pinned_seconds_ = 0;
};

}  // namespace server
