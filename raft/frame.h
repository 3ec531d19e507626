// The frames that peer messages travel in, over a stream of bytes that may break anywhere.
//
// A frame, little-endian:
//   length u32 of all that follows the checksum | XXH3 u64 of the same | version u8 | kind u8 |
//   partition u32 | incarnation u64 | from u16 | to u16 | payload
//
// The incarnation distinguishes a group from an earlier one with the same number. `from` and `to`
// are the generations of the two replicas: a message to or from an earlier generation is dropped,
// because a re-created replica has none of its state. The transport defines `kind` and the payload.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>

#include "base/rope.h"

namespace raft {

inline constexpr uint8_t kFrameVersion = 2;
inline constexpr size_t kFramePrefixBytes = 4 + 8;
inline constexpr size_t kFrameHeaderBytes = 1 + 1 + 4 + 8 + 2 + 2;

struct FrameHeader {
  uint8_t version = kFrameVersion;
  uint8_t kind = 0;
  uint32_t partition = 0;
  uint64_t incarnation = 0;
  uint16_t from_generation = 0;  // Only for kinds that carry a replica's message.
  uint16_t to_generation = 0;
  bool operator==(const FrameHeader&) const = default;
  static auto Fields(auto& self) {
    return std::tie(self.version, self.kind, self.partition, self.incarnation, self.from_generation,
                    self.to_generation);
  }
};

// Appends a whole frame to `out`.
void AppendFrame(const FrameHeader& header, std::string_view payload, std::string& out);

// AppendFrame in two steps, to avoid a copy: append the payload to `out` between the calls.
size_t BeginFrame(const FrameHeader& header, std::string& out);
void EndFrame(size_t begin, std::string& out);
// The same for a frame that was begun in out.own(), and has the last `size` bytes of `out`.
void EndFrame(size_t begin, size_t size, base::Rope& out);

// Feed it what the socket delivered, then call Next until it stops returning kFrame. The bytes must
// stay valid until then, because it copies only the frames that arrive in pieces.
class FrameReader {
 public:
  enum class Outcome { kFrame, kNeedMore, kCorrupt };

  struct Frame {
    FrameHeader header;
    std::string_view payload;  // Valid until the next call of Next.
  };

  // A longer payload counts as corrupt, so an unidentified peer cannot make us buffer it.
  explicit FrameReader(size_t payload_bytes_max) : payload_bytes_max_(payload_bytes_max) {}

  // Raises the limit once the peer is identified.
  void set_payload_bytes_max(size_t bytes) { payload_bytes_max_ = bytes; }

  void Feed(std::string_view bytes) { input_ = bytes; }
  // After kCorrupt, parsing cannot resume and the caller must close the connection.
  [[nodiscard]] Outcome Next(Frame& frame);

 private:
  void FillBuffer(size_t size);

  size_t payload_bytes_max_;
  std::string_view input_;
  std::string buffer_;  // The start of a frame, which input_ continues.
  bool has_returned_buffer_ = false;
  bool corrupt_ = false;
};

}  // namespace raft
