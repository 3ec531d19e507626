#include "raft/frame.h"

#include <xxhash.h>

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/field_codec.h"

// The same hash with the processor's widest instructions. Only the library for x86 has it.
// NOLINTNEXTLINE(readability-identifier-naming): the library's name.
extern "C" [[gnu::weak]] uint64_t XXH3_64bits_dispatch(const void* bytes, size_t size);

namespace raft {
namespace {

uint64_t ChecksumOfFrame(std::string_view body) {
  return XXH3_64bits_dispatch != nullptr ? XXH3_64bits_dispatch(body.data(), body.size())
                                         : XXH3_64bits(body.data(), body.size());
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
  const size_t body = begin + kFramePrefixBytes;
  assert(out.size() >= body + kFrameHeaderBytes);
  assert(out.size() - body <= UINT32_MAX);
  const auto length = static_cast<uint32_t>(out.size() - body);
  const uint64_t checksum = ChecksumOfFrame(std::string_view(out).substr(body));
  std::memcpy(out.data() + begin, &length, sizeof length);
  std::memcpy(out.data() + begin + sizeof length, &checksum, sizeof checksum);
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
  corrupt_ = ChecksumOfFrame(body) != base::GetInteger<uint64_t>(bytes.data() + sizeof length);
  if (corrupt_) return Outcome::kCorrupt;

  base::Reader fields(body);
  base::TakeFields(fields, frame.header);
  frame.payload = body.substr(kFrameHeaderBytes);
  return Outcome::kFrame;
}

}  // namespace raft
