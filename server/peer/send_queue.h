// The frames waiting to be sent on one peer link. Small frames that leadership depends on go first,
// then entries and snapshots, in chunks. A heartbeat overtakes everything not yet handed to the
// socket, so that a large entry cannot delay it and cause an election.
//
// A frame too large for one piece travels as parts (PeerFrame::kPart), each a frame of its own:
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
  static constexpr size_t kPieceBytes = 64 << 10;

  // Whole frames are appended here.
  std::string& urgent() { return urgent_; }

  // The same for what is large: append the payload in between.
  std::string& BeginBulk(const raft::FrameHeader& header);
  void EndBulk();

  // Takes out what is to be written next: all that is urgent, and bulk up to about kPieceBytes,
  // ending with a whole frame. False if nothing waits. `out` is replaced.
  bool Take(std::string& out);

  size_t bytes() const { return urgent_.size() + bulk_.size() - bulk_begin_; }
  // What the queue holds for them, in bytes: not much more, however long it is never empty.
  size_t memory() const { return urgent_.capacity() + bulk_.capacity(); }
  void Clear();

 private:
  void CutIntoParts();
  void DropSent();

  std::string urgent_;
  std::string bulk_;
  size_t bulk_begin_ = 0;         // What comes before has left.
  std::deque<size_t> bulk_ends_;  // Of the frames in bulk_, as places in it.
  raft::FrameHeader header_;      // Of the frame that is being appended.
  size_t frame_begin_ = 0;
};

// Puts the parts of frames together again; one for each connection.
class PartJoiner {
 public:
  // What a whole frame may hold at most.
  explicit PartJoiner(size_t payload_bytes_max) : payload_bytes_max_(payload_bytes_max) {}

  // The payload and kind of the frame that this part completes; nullopt if more are to come.
  // Valid until the next call. What is malformed turns it bad.
  std::optional<raft::FrameReader::Frame> Add(const raft::FrameReader::Frame& part);
  bool bad() const { return bad_; }

 private:
  const size_t payload_bytes_max_;
  std::string payload_;
  std::string joined_;
  bool bad_ = false;
};

}  // namespace server
