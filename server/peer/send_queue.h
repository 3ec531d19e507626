// The frames waiting to be sent on one peer link. Small frames that leadership depends on go first,
// then entries and snapshots, in chunks. A heartbeat overtakes everything not yet handed to the
// socket, so that a large entry cannot delay it and cause an election.
//
// A frame too large for one chunk is sent as several frames of kind PeerFrame::kPart:
//   kind u8 of the whole | last u8 (0 or 1) | bytes
// The parts of a frame follow each other, with nothing but urgent frames between.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "raft/frame.h"

namespace server {

class SendQueue {
 public:
  static constexpr size_t kChunkBytes = 64 << 10;

  // Whole frames are appended here.
  std::string& urgent() { return urgent_; }

  // Queues a bulk frame. Append its payload between the two calls.
  std::string& BeginBulk(const raft::FrameHeader& header);
  void EndBulk();

  // Replaces `out` with the next bytes to write: all urgent frames, and whole bulk frames up to
  // about kChunkBytes. Returns false if the queue is empty.
  bool Take(std::string& out);

  size_t bytes() const { return urgent_.size() + bulk_.size() - bulk_begin_; }
  // The allocated bytes. They stay proportional to bytes() even if the queue never empties.
  size_t memory() const { return urgent_.capacity() + bulk_.capacity(); }
  void Clear();

 private:
  void CutIntoParts();
  void DropSent();

  std::string urgent_;
  std::string bulk_;
  size_t bulk_begin_ = 0;         // Earlier bytes have been sent.
  std::deque<size_t> bulk_ends_;  // The end offset of each frame in bulk_.
  raft::FrameHeader header_;      // Belongs to the frame being appended.
  size_t frame_begin_ = 0;
};

// Reassembles frames from their parts. Each connection has one.
class PartJoiner {
 public:
  // The limit applies to a reassembled frame.
  explicit PartJoiner(size_t payload_bytes_max) : payload_bytes_max_(payload_bytes_max) {}

  // Returns the frame that this part completes, or nullopt. The frame is valid until the next call.
  // A malformed part sets bad().
  std::optional<raft::FrameReader::Frame> Add(const raft::FrameReader::Frame& part);
  bool bad() const { return bad_; }

 private:
  const size_t payload_bytes_max_;
  std::string payload_;
  std::string joined_;
  bool bad_ = false;
};

}  // namespace server
