// The frames waiting to be sent on one peer link. Small frames that leadership depends on go first,
// then entries and snapshots, in chunks. A heartbeat overtakes everything not yet handed to the
// socket, so that a large entry cannot delay it and cause an election.
//
// A frame too large for one chunk is sent as several frames of kind PeerFrame::kPart:
//   kind u8 of the whole | last u8 (0 or 1) | bytes
// The parts of a frame follow each other, with nothing but urgent frames between.
#pragma once

#include <deque>
#include <optional>
#include <string>

#include "base/memory_budget.h"
#include "base/rope.h"
#include "raft/frame.h"
#include "server/cluster/peer_frame.h"

namespace server {

class SendQueue {
 public:
  static constexpr size_t kChunkBytes = 64 << 10;
  static constexpr size_t kHugeBytes = 8 << 20;

  // Whole frames are appended here.
  std::string& urgent() { return urgent_; }

  // Queues a bulk frame. Append its payload between the two calls.
  base::Rope& BeginBulk(const raft::FrameHeader& header);
  void EndBulk();

  // Replaces `out` with the next bytes to write: all urgent frames, and whole bulk frames up to
  // three times kChunkBytes. Returns false if the queue is empty.
  bool Take(base::Rope& out);

  size_t bytes() const { return urgent_.size() + bulk_bytes_; }
  size_t urgent_bytes() const { return urgent_.size(); }
  // Like bytes(), but a frame counts as at most kHugeBytes. One huge value thus fills no queue.
  size_t capped_bytes() const { return bytes() - excess_bytes_; }
  bool has_huge() const { return excess_bytes_ != 0; }
  // The allocated bytes. They stay proportional to bytes() even if the queue never empties.
  size_t memory() const;
  void Clear();

 private:
  // Some whole frames, or one large frame that is cut into parts as it is sent.
  struct Run {
    base::Rope bytes;
    std::optional<raft::FrameHeader> large = {};
    size_t begin = 0;  // The unsent payload of a large frame starts here.

    size_t size() const { return bytes.size() - begin; }
    size_t excess() const { return size() > kHugeBytes ? size() - kHugeBytes : 0; }
  };

  static void TakePart(Run& run, std::string& out);

  std::string urgent_;
  std::deque<Run> runs_;  // These precede open_.
  base::Rope open_;       // The newest whole frames. A member, so that its memory is reused.
  size_t bulk_bytes_ = 0;
  size_t excess_bytes_ = 0;
  raft::FrameHeader header_;  // Belongs to the frame being appended.
  size_t frame_begin_ = 0;
  size_t own_frame_begin_ = 0;  // The same in open_.own().
};

// The size up to which a received frame asks for no memory.
size_t UnaskedBytesOf(PeerFrame kind, base::BudgetRef memory);

// Stands behind the header of a dropped call that will never fit.
inline constexpr std::string_view kHopelessCall = "\xff";

// Reassembles frames from their parts. Each connection has one.
class PartJoiner {
 public:
  // The limit applies to a reassembled frame.
  explicit PartJoiner(size_t payload_bytes_max) : payload_bytes_max_(payload_bytes_max) {}

  // Returns the frame that this part completes, or nullopt. The frame is valid until the next call.
  // A malformed part sets bad(). If `memory` refuses a huge frame of a client, only the header of a
  // call or of a kCallReply is returned, and other frames are lost. A kWriteReply is never refused.
  std::optional<raft::FrameReader::Frame> Add(const raft::FrameReader::Frame& part,
                                              base::BudgetRef memory);
  // Whether a reply is being joined that has no room yet for `more_bytes` and a copy, and so
  // may be lost. New requests wait while it is asked.
  bool AwaitsMemory(size_t more_bytes, base::BudgetRef memory) const;
  std::string& joined() { return joined_; }  // The payload of the frame that Add has returned.
  void Release() { std::string().swap(joined_); }  // Frees it.
  bool empty() const { return payload_.empty() && !drops_; }
  bool bad() const { return bad_; }

 private:
  const size_t payload_bytes_max_;
  std::string payload_;
  std::string joined_;
  uint8_t kind_ = 0;  // Of the frame in `payload_`.
  bool bad_ = false;
  bool drops_ = false;
};

}  // namespace server
