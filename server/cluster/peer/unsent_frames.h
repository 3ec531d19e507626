// Keeps frames until their peer has a writable link. It is only for frames that the receiver awaits
// and that are never resent: replies to forwarded calls, snapshot chunks and their
// acknowledgements. A newly started node reaches its peers before they reach it, so the first
// replies to it find no link.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>

#include "raft/core/types.h"
#include "raft/frame.h"

namespace server {

class UnsentFrames {
 public:
  static constexpr size_t kBytesMax = 64 << 20;  // Further frames are dropped.
  static constexpr uint64_t kKeptMs = 10'000;    // The receiver has timed out by then.

  // Queues a frame. Returns false if there is still no writable link.
  using Send = std::function<bool(raft::NodeId to, const raft::FrameHeader& header,
                                  const std::string& payload)>;

  void Keep(raft::NodeId to, const raft::FrameHeader& header, std::string payload, uint64_t now_ms);
  // Sends each peer's frames in order, until `send` refuses one.
  void SendAll(const Send& send, uint64_t now_ms);

  bool empty() const { return frames_.empty(); }
  bool HasFor(raft::NodeId to) const { return !frames_.empty() && frames_.contains(to); }
  size_t bytes() const { return bytes_; }

 private:
  struct Frame {
    raft::FrameHeader header;
    std::string payload;
    uint64_t since_ms;
  };

  std::map<raft::NodeId, std::deque<Frame>> frames_;  // None is empty.
  size_t bytes_ = 0;
};

}  // namespace server
