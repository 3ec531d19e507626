#include "server/cluster/peer/send_queue.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/large_string.h"
#include "server/cluster/forwarding/forwarder.h"

namespace server {
namespace {

// Its command has run, so it may take the memory of a replica. A kWriteReply asks for none.
bool IsReply(PeerFrame kind) {
  return kind == PeerFrame::kCallReply || kind == PeerFrame::kBatchResults;
}

// The memory that a frame of that size needs beside itself. Most frames are copied when they are
// decoded. For a call's reply, CallSender decides that. It must leave room for one that does not
// ask.
size_t SpareBytesFor(PeerFrame kind, size_t size, base::BudgetRef memory) {
  if (kind != PeerFrame::kCallReply || memory.counts_addresses()) return size;
  return std::max(base::BytesToMove(size), UnaskedBytesOf(kind, memory));
}

base::Grant AskToJoin(PeerFrame kind, size_t size, base::BudgetRef memory) {
  if (size <= UnaskedBytesOf(kind, memory)) return base::Grant::kYes;
  const size_t spare_bytes = SpareBytesFor(kind, size, memory);
  if (IsReply(kind)) {
    const bool fits = base::MayAllocate(memory, base::MemoryUse::kReplica, spare_bytes);
    return fits ? base::Grant::kYes : base::Grant::kNever;
  }
  const auto use = kind == PeerFrame::kCall ? base::MemoryUse::kRequest : base::MemoryUse::kWork;
  return memory.AwaitRoom(use, spare_bytes, /*held_bytes=*/size);
}

}  // namespace

size_t UnaskedBytesOf(PeerFrame kind, base::BudgetRef memory) {
  constexpr size_t kMost = 16 << 20;
  if (kind == PeerFrame::kCall && memory.state().pool_bytes != 0)
    return std::min(kMost, memory.state().pool_bytes / 8);
  return kind == PeerFrame::kCallReply ? std::min(kMost, memory.limit_bytes() / 16) : kMost;
}

base::Rope& SendQueue::BeginBulk(const raft::FrameHeader& header) {
  if (open_.size() >= kChunkBytes * 3 / 4) {
    const size_t expected_bytes = open_.is_flat() ? kChunkBytes : 0;
    runs_.push_back({std::exchange(open_, {})});
    open_.own().reserve(expected_bytes);
  }
  header_ = header;
  frame_begin_ = open_.size();
  own_frame_begin_ = raft::BeginFrame(header, open_.own());
  return open_;
}

void SendQueue::EndBulk() {
  const size_t size = open_.size() - frame_begin_;
  if (size <= 2 * kChunkBytes) {
    raft::EndFrame(own_frame_begin_, size, open_);
    bulk_bytes_ += size;
    return;
  }
  if (frame_begin_ != 0) runs_.emplace_back().bytes.own() = open_.Copy(0, frame_begin_);
  runs_.push_back({.bytes = std::exchange(open_, {}),
                   .large = header_,
                   .begin = frame_begin_ + raft::kFramePrefixBytes + raft::kFrameHeaderBytes});
  bulk_bytes_ += runs_.back().size();
  excess_bytes_ += runs_.back().excess();
}

bool SendQueue::Take(base::Rope& out) {
  out.Clear();
  if (!urgent_.empty()) std::swap(out.own(), urgent_);
  const auto take = [&out](base::Rope& frames) {
    out.empty() ? std::swap(out, frames) : out.Append(frames);
  };
  if (runs_.empty()) {
    take(open_);
    open_.Clear();
    bulk_bytes_ = 0;
    return !out.empty();
  }
  Run& run = runs_.front();
  bulk_bytes_ -= run.size();
  if (run.large) {
    assert(excess_bytes_ >= run.excess());
    excess_bytes_ -= run.excess();
    TakePart(run, out.own());
    excess_bytes_ += run.excess();
    bulk_bytes_ += run.size();
    if (run.size() != 0) return true;
  } else {
    take(run.bytes);
  }
  runs_.pop_front();
  return true;
}

void SendQueue::TakePart(Run& run, std::string& out) {
  const size_t size = std::min(kChunkBytes, run.size());
  raft::FrameHeader header = *run.large;
  header.kind = static_cast<uint8_t>(PeerFrame::kPart);
  const size_t begin = raft::BeginFrame(header, out);
  out.push_back(static_cast<char>(run.large->kind));
  out.push_back(size == run.size() ? 1 : 0);
  for (const std::string_view piece : run.bytes.Pieces(run.begin, size)) out += piece;
  raft::EndFrame(begin, out);
  run.begin += size;
}

void SendQueue::Clear() {
  urgent_.clear();
  runs_.clear();
  open_.Clear();
  bulk_bytes_ = 0;
  excess_bytes_ = 0;
}

size_t SendQueue::memory() const {
  size_t bytes = urgent_.capacity() + open_.memory();
  for (const Run& run : runs_) bytes += run.bytes.memory();
  return bytes;
}

bool PartJoiner::AwaitsMemory(size_t more_bytes, base::BudgetRef memory) const {
  const auto kind = static_cast<PeerFrame>(kind_);
  const size_t size = payload_.size() + more_bytes;
  if (payload_.empty() || drops_ || !IsReply(kind) || size <= UnaskedBytesOf(kind, memory))
    return false;
  return !base::MayAllocate(memory, base::MemoryUse::kReplica, more_bytes + size) &&
         memory.AwaitRoom(base::MemoryUse::kWork, more_bytes + size, payload_.size()) ==
             base::Grant::kLater;
}

std::optional<raft::FrameReader::Frame> PartJoiner::Add(const raft::FrameReader::Frame& part,
                                                        base::BudgetRef memory) {
  constexpr size_t kHeadBytes = 2;
  if (bad_ || part.payload.size() < kHeadBytes ||
      payload_.size() + part.payload.size() > payload_bytes_max_) {
    bad_ = true;
    return std::nullopt;
  }
  kind_ = static_cast<uint8_t>(part.payload[0]);
  const auto kind = static_cast<PeerFrame>(kind_);
  const bool last = part.payload[1] != 0;
  const bool is_call = kind == PeerFrame::kCall || kind == PeerFrame::kCallReply;
  const bool is_reply = IsReply(kind);
  const bool may_drop = is_call || is_reply || kind == PeerFrame::kPublish;
  const base::Grant grant = may_drop ? AskToJoin(kind, payload_.size(), memory) : base::Grant::kYes;
  if (grant != base::Grant::kYes) {
    std::string_view rest = payload_;
    if (CallHeader header; is_call) (void)TakeCallHeader(rest, header);
    payload_.substr(0, payload_.size() - rest.size()).swap(payload_);
    if (kind == PeerFrame::kCall && grant == base::Grant::kNever) payload_ += kHopelessCall;
    drops_ = true;
  }
  if (const size_t size = payload_.size() + part.payload.size();
      (is_reply || kind == PeerFrame::kWriteReply) && size > payload_.capacity() &&
      size > memory.limit_bytes() / 32) {
    base::Reallocate(payload_, size + size / 4);  // Doubling would take far more than was granted.
  }
  if (!drops_) payload_.append(part.payload.substr(kHeadBytes));
  if (!last || (std::exchange(drops_, false) && !is_call)) return std::nullopt;
  joined_ = std::exchange(payload_, {});
  raft::FrameReader::Frame whole = part;
  whole.header.kind = kind_;
  whole.payload = joined_;
  return whole;
}

}  // namespace server
