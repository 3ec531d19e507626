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
  static constexpr size_t kOutputPauseBytesMin = 256 << 10;  // Of an authenticated client.

  FlowControl(const ShardState& state, ShardStats& counters, Session& session,
              SessionStatus& status, const Replies& replies)
      : state_(state), counters_(counters), session_(session), status_(status), replies_(replies) {}

  bool MayRunMore() const;
  // Whether that much output in the queue, and what waits for the socket, should stop commands.
  bool IsTooMuchOutput(size_t queued_bytes) const;
  // Whether large replies should stop a batch of commands in its middle.
  bool EndsBatch() const {
    const size_t queued_bytes = replies_.queue().size();
    return queued_bytes >= kOutputPauseBytesMin && IsTooMuchOutput(queued_bytes);
  }
  // How much input is buffered while no commands run.
  size_t InputMax() const;
  void CheckInput(size_t input_bytes);
  void CheckOutput();
  // `unacknowledged` changes as long as the client reads. With `backlog`, commands wait to run.
  void OnSecond(size_t unacknowledged, bool backlog);

  // Output that has left the queue and waits for the socket.
  size_t sending_bytes() const { return sending_bytes_; }
  void set_sending_bytes(size_t bytes) { sending_bytes_ = bytes; }
  size_t output_bytes() const { return replies_.queue().size() + sending_bytes_; }

 private:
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
};

}  // namespace server
