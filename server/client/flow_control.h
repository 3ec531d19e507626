// Limits the input and output that a session buffers, and closes clients that exceed a limit.
//
// A client may send all its commands before it reads a reply, so its input is read even while many
// replies wait. Otherwise each side would wait for the other. The session then keeps whichever is
// smaller: the commands or their replies.
#pragma once

#include <cstdint>

#include "server/client/hoarding.h"
#include "server/client/replies.h"
#include "server/client/stalled_output.h"

namespace server {

class FlowControl {
 public:
  static constexpr size_t kSmallBytes = 16 << 10;  // Smaller buffers reserve no memory.

  FlowControl(const ShardState& state, ShardStats& counters, Session& session,
              SessionStatus& status, const Replies& replies)
      : state_(state), counters_(counters), session_(session), status_(status), replies_(replies) {}

  bool MayRunMore();
  // The session's share of the memory for commands whose replies are still to come.
  size_t ForwardedBytesMax() const;
  // Whether that much output in the queue, and what waits for the socket, should stop commands.
  bool IsTooMuchOutput(size_t queued_bytes);
  // Whether large replies, present or to come, should stop a batch of commands in its middle.
  bool EndsBatch() {
    if (replies_.room_bytes() >= kSmallBytes && replies_.room_bytes() >= ForwardedBytesMax())
      return true;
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
  // `acknowledged` changes as long as the client reads. With `backlog`, commands wait to run.
  void OnSecond(size_t acknowledged, bool backlog);

  void AddStalled(TextRest part);
  StalledOutput& stalled() { return stalled_; }
  const StalledOutput& stalled() const { return stalled_; }
  size_t output_bytes() const { return replies_.queue().size() + stalled_.size(); }

 private:
  size_t InputMax();
  size_t ReplacedInputBytes() const;
  size_t QueuedBytes() const { return replies_.queue().size() - replies_.queue().source_bytes(); }
  size_t BufferedBytes() const { return QueuedBytes() + stalled_.memory_bytes(); }
  void CheckLimitedOutput();
  bool CoverBuffers();
  void CloseIfHoarding(bool progressed);

  const ShardState& state_;
  ShardStats& counters_;
  Session& session_;
  SessionStatus& status_;
  const Replies& replies_;
  StalledOutput stalled_;
  int64_t parsed_before_stall_ = 0;  // In bytes, like the next.
  int64_t received_a_second_ago_ = 0;
  int64_t over_soft_limit_since_ms_ = 0;
  size_t acknowledged_ = 0;
  uint64_t progressed_at_ms_ = state_.time.monotonic_ms;
  bool sends_first_ = false;
  base::Reservation memory_{state_.memory, base::MemoryUse::kWork};
  size_t backlog_bytes_ = 0;
  Hoarding hoarding_;
};

}  // namespace server
