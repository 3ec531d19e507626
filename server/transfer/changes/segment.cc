#include "server/transfer/changes/segment.h"

#include <xxhash.h>
#include <zstd.h>

#include <cassert>
#include <optional>

#include "base/field_codec.h"

namespace server {
namespace {

constexpr std::string_view kSegmentMagic = "LOOMCHG";
constexpr uint8_t kSegmentVersion = 1;

}  // namespace

//   "LOOMCHG" | version u8 | XXH3 u64 of the rest | one zstd frame with the fields of Segment
std::string EncodeSegment(const Segment& segment) {
  const std::string plain = base::EncodeFields(segment);
  std::string frame(ZSTD_compressBound(plain.size()), '\0');
  const size_t size =
      ZSTD_compress(frame.data(), frame.size(), plain.data(), plain.size(), /*compressionLevel=*/1);
  assert(ZSTD_isError(size) == 0);  // The bound suffices.
  frame.resize(size);
  const uint64_t checksum = XXH3_64bits(frame.data(), frame.size());
  frame.insert(0, std::string(kSegmentMagic) + base::EncodeFields(kSegmentVersion, checksum));
  return frame;
}

std::expected<Segment, std::string> DecodeSegment(std::string_view bytes) {
  constexpr uint64_t kPlainBytesMax = uint64_t{4} << 30;  // One entry may have 3 GiB.
  const std::unexpected<std::string> damaged("is damaged");
  base::Reader in(bytes);
  if (in.TakeBytes(kSegmentMagic.size()) != kSegmentMagic) return damaged;
  const auto version = in.Take<uint8_t>();
  const auto checksum = in.Take<uint64_t>();
  const std::string_view frame = in.TakeBytes(in.rest());
  if (!in.ok() || XXH3_64bits(frame.data(), frame.size()) != checksum) return damaged;
  if (version != kSegmentVersion) return std::unexpected("is from a newer release");
  const uint64_t size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (size > kPlainBytesMax) return damaged;
  std::string plain(size, '\0');
  if (ZSTD_decompress(plain.data(), plain.size(), frame.data(), frame.size()) != size)
    return damaged;
  std::optional<Segment> segment = base::DecodeFields<Segment>(plain);
  if (!segment || segment->end.positions.empty()) return damaged;
  return std::move(*segment);
}

}  // namespace server
