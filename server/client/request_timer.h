// Measures for one connection the time from reading commands to sending their replies.
//
// It follows one read at a time, which costs one reading of the clock. A client that sends more
// before it has its replies is thus sampled, and each sample counts for all commands since the
// last.
#pragma once

#include <algorithm>
#include <cstdint>

#include "server/client/output_queue.h"
#include "server/commands/observing/histogram.h"

namespace server {

class RequestTimer {
 public:
  // Here and below, bytes and commands count from the start of the connection.
  void OnRead(uint64_t now_ns, int64_t received_bytes) {
    if (began_ns_ != 0) return;
    began_ns_ = now_ns;
    end_bytes_ = received_bytes;
    last_mark_ = UINT64_MAX;
  }

  // Every complete command within `dispatched_bytes` has its position in `queue`.
  void OnDispatched(int64_t dispatched_bytes, const OutputQueue& queue) {
    if (last_mark_ == UINT64_MAX && dispatched_bytes >= end_bytes_)
      last_mark_ = queue.marks_added();
  }

  bool IsAnswered(const OutputQueue& queue) const {
    return began_ns_ != 0 && queue.marks_released() >= last_mark_;
  }

  void Record(uint64_t now_ns, int64_t commands, Histogram& times) {
    times.Add(now_ns - std::min(now_ns, began_ns_), static_cast<uint64_t>(commands - counted_));
    Discard(commands);
  }

  void Discard(int64_t commands) {
    began_ns_ = 0;
    counted_ = commands;
  }

 private:
  uint64_t began_ns_ = 0;  // 0 unless a read is being timed.
  int64_t end_bytes_ = 0;
  uint64_t last_mark_ = UINT64_MAX;  // Known once the commands of the read are dispatched.
  int64_t counted_ = 0;
};

}  // namespace server
