#include "raft/frame.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/field_codec.h"
#include "raft/core/checksum.h"

namespace raft {
namespace {

void PutPrefix(size_t body_bytes, uint64_t checksum, char* at) {
  assert(body_bytes >= kFrameHeaderBytes);
  assert(body_bytes <= UINT32_MAX);
  const auto length = static_cast<uint32_t>(body_bytes);
  std::memcpy(at, &length, sizeof length);
  std::memcpy(at + sizeof length, &checksum, sizeof checksum);
}

}  // namespace

void AppendFrame(const FrameHeader& header, std::string_view payload, std::string& out) {
  const size_t begin = BeginFrame(header, out);
  out.append(payload);
  EndFrame(begin, out);
}

size_t BeginFrame(const FrameHeader& header, std::string& out) {
  const size_t begin = out.size();
  out.append(kFramePrefixBytes, '\0');  // EndFrame fills this in.
  base::PutFields(header, out);
  return begin;
}

void EndFrame(size_t begin, std::string& out) {
  const std::string_view body = std::string_view(out).substr(begin + kFramePrefixBytes);
  PutPrefix(body.size(), Checksum(body), &out[begin]);
}

void EndFrame(size_t begin, size_t size, base::Rope& out) {
  if (out.own().size() - begin == size) return EndFrame(begin, out.own());
  const size_t body_bytes = size - kFramePrefixBytes;
  PutPrefix(body_bytes, Checksum(out.Pieces(out.size() - body_bytes)), &out.own()[begin]);
}

void FrameReader::FillBuffer(size_t size) {
  const std::string_view more = input_.substr(0, size - std::min(size, buffer_.size()));
  buffer_.append(more);
  input_.remove_prefix(more.size());
}

FrameReader::Outcome FrameReader::Next(Frame& frame) {
  if (corrupt_) return Outcome::kCorrupt;
  if (std::exchange(has_returned_buffer_, false)) buffer_.clear();
  if (!buffer_.empty() || input_.size() < sizeof(uint32_t)) FillBuffer(sizeof(uint32_t));
  std::string_view bytes = buffer_.empty() ? input_ : buffer_;
  if (bytes.size() < sizeof(uint32_t)) return Outcome::kNeedMore;
  // Check the length as soon as it arrives, before buffering the payload.
  const auto length = base::GetInteger<uint32_t>(bytes.data());
  corrupt_ = length < kFrameHeaderBytes || length - kFrameHeaderBytes > payload_bytes_max_;
  if (corrupt_) return Outcome::kCorrupt;

  const size_t size = kFramePrefixBytes + length;
  if (bytes.size() < size || !buffer_.empty()) {
    FillBuffer(size);
    if (buffer_.size() < size) return Outcome::kNeedMore;
    bytes = buffer_;
    has_returned_buffer_ = true;
  } else {
    input_.remove_prefix(size);
  }
  const std::string_view body = bytes.substr(kFramePrefixBytes, length);
  corrupt_ = Checksum(body) != base::GetInteger<uint64_t>(bytes.data() + sizeof length);
  if (corrupt_) return Outcome::kCorrupt;

  base::Reader fields(body);
  base::TakeFields(fields, frame.header);
  frame.payload = body.substr(kFrameHeaderBytes);
  return Outcome::kFrame;
}

}  // namespace raft
