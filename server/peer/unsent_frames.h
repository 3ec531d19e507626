// Frames for peers that no link reaches yet, or only one that is far behind: kept until there is a
// link with room. Only for what its receiver waits for and nobody repeats: replies to forwarded
// calls, and pieces of snapshots and their acknowledgements. A node that has just been started
// reaches the others before all of them reach it, so the first replies to it find no link.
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
  static constexpr size_t kBytesMax = 64 << 20;  // Beyond it, what comes is dropped.
  static constexpr uint64_t kKeptMs = 10'000;    // By then its receiver has given up.

  // Puts a frame on its way. False: there is still no link with room.
  using Send = std::function<bool(raft::NodeId to, const raft::FrameHeader& header,
                                  const std::string& payload)>;

  void Keep(raft::NodeId to, const raft::FrameHeader& header, std::string payload, uint64_t now_ms);
  // The oldest first, until `send` refuses one; to each peer.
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
