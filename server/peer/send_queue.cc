#include "server/peer/send_queue.h"

#include <algorithm>
#include <utility>

#include "server/cluster/peer_frame.h"

namespace server {
namespace {

constexpr size_t kSentPrefixBytesMax = 1 << 20;  // More sent bytes than this are freed soon.

}  // namespace

std::string& SendQueue::BeginBulk(const raft::FrameHeader& header) {
  header_ = header;
  frame_begin_ = raft::BeginFrame(header, bulk_);
  return bulk_;
}

void SendQueue::EndBulk() {
  if (bulk_.size() - frame_begin_ > 2 * kChunkBytes) return CutIntoParts();
  raft::EndFrame(frame_begin_, bulk_);
  bulk_ends_.push_back(bulk_.size());
}

// The frame's payload is replaced by its parts. Rare: most frames fit.
void SendQueue::CutIntoParts() {
  const size_t payload_begin = frame_begin_ + raft::kFramePrefixBytes + raft::kFrameHeaderBytes;
  const std::string payload = bulk_.substr(payload_begin);
  bulk_.resize(frame_begin_);
  raft::FrameHeader header = header_;
  header.kind = static_cast<uint8_t>(PeerFrame::kPart);
  for (size_t at = 0; at < payload.size(); at += kChunkBytes) {
    const size_t size = std::min(kChunkBytes, payload.size() - at);
    const size_t begin = raft::BeginFrame(header, bulk_);
    bulk_.push_back(static_cast<char>(header_.kind));
    bulk_.push_back(at + size == payload.size() ? 1 : 0);
    bulk_.append(payload, at, size);
    raft::EndFrame(begin, bulk_);
    bulk_ends_.push_back(bulk_.size());
  }
}

bool SendQueue::Take(std::string& out) {
  out.clear();
  std::swap(out, urgent_);
  if (bulk_ends_.empty()) return !out.empty();

  size_t end = bulk_ends_.front();
  bulk_ends_.pop_front();
  while (!bulk_ends_.empty() && bulk_ends_.front() - bulk_begin_ <= kChunkBytes) {
    end = bulk_ends_.front();
    bulk_ends_.pop_front();
  }
  out.append(bulk_, bulk_begin_, end - bulk_begin_);
  bulk_begin_ = end;
  DropSent();
  return true;
}

// During a long catch-up the queue may never empty, so the unsent bytes are moved to the front when
// they are fewer than the sent ones. That moves each byte once on average.
void SendQueue::DropSent() {
  if (bulk_ends_.empty()) {
    bulk_.clear();
    bulk_begin_ = 0;
  } else if (bulk_begin_ > kSentPrefixBytesMax && bulk_begin_ > bulk_.size() / 2) {
    bulk_.erase(0, bulk_begin_);
    for (size_t& end : bulk_ends_) end -= bulk_begin_;
    bulk_begin_ = 0;
  } else {
    return;
  }
  // One large entry must not keep its memory for ever.
  if (bulk_.capacity() > kSentPrefixBytesMax && bulk_.size() < bulk_.capacity() / 4) {
    bulk_.shrink_to_fit();
  }
}

void SendQueue::Clear() {
  urgent_.clear();
  bulk_ = {};
  bulk_begin_ = 0;
  bulk_ends_.clear();
}

std::optional<raft::FrameReader::Frame> PartJoiner::Add(const raft::FrameReader::Frame& part) {
  constexpr size_t kHeadBytes = 2;
  if (bad_ || part.payload.size() < kHeadBytes ||
      payload_.size() + part.payload.size() > payload_bytes_max_) {
    bad_ = true;
    return std::nullopt;
  }
  const auto kind = static_cast<uint8_t>(part.payload[0]);
  const bool last = part.payload[1] != 0;
  payload_.append(part.payload.substr(kHeadBytes));
  if (!last) return std::nullopt;
  joined_ = std::exchange(payload_, {});
  raft::FrameReader::Frame whole = part;
  whole.header.kind = kind;
  whole.payload = joined_;
  return whole;
}

}  // namespace server
