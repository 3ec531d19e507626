#include "storage/rdb/blobs.h"

#include <cstdint>
#include <cstring>
#include <limits>

#include "storage/rdb/reader.h"
#include "storage/types/number.h"

namespace storage::rdb {
namespace {

constexpr uint8_t kEndByte = 0xff;

bool VisitInteger(int64_t value, ElementVisitor visit) {
  IntegerBuffer buffer;
  return visit(FormatInteger(value, buffer));
}

// An integer of `bytes` bytes, little-endian.
int64_t TakeSigned(Reader& in, size_t bytes) {
  uint64_t value = 0;
  const std::string_view data = in.TakeBytes(bytes);
  if (data.empty()) return 0;
  std::memcpy(&value, data.data(), bytes);
  const auto unused = static_cast<int>(64 - 8 * bytes);
  return static_cast<int64_t>(value << unused) >> unused;
}

// Whether all of `in` has been read up to its end mark.
bool AtEnd(const Reader& in) { return in.ok() && in.rest().empty(); }

// Listpack: bytes u32 | count u16 | elements | 0xff
// Elements are as in storage/types/packed.h.

size_t BackSize(size_t size) {
  // The bounds are Redis's: one less than would fit.
  return size <= 127 ? 1 : size < 16383 ? 2 : size < 2097151 ? 3 : size < 268435455 ? 4 : 5;
}

bool VisitListpackElement(uint8_t head, Reader& in, ElementVisitor visit) {
  if (head < 0x80) return VisitInteger(head, visit);
  if (head < 0xc0) return visit(in.TakeBytes(head & 0x3f)) && in.ok();
  if (head < 0xe0) {
    const auto bits = static_cast<uint64_t>((head & 0x1f) << 8 | in.Take<uint8_t>());
    return VisitInteger(static_cast<int64_t>(bits << 51) >> 51, visit);
  }
  if (head < 0xf0) {
    const auto size = static_cast<uint64_t>((head & 0x0f) << 8 | in.Take<uint8_t>());
    return visit(in.TakeBytes(size)) && in.ok();
  }
  switch (head) {
    case 0xf0:
      return visit(in.TakeBytes(in.Take<uint32_t>())) && in.ok();
    case 0xf1:
      return VisitInteger(TakeSigned(in, 2), visit);
    case 0xf2:
      return VisitInteger(TakeSigned(in, 3), visit);
    case 0xf3:
      return VisitInteger(TakeSigned(in, 4), visit);
    case 0xf4:
      return VisitInteger(TakeSigned(in, 8), visit);
    default:
      return false;
  }
}

// Ziplist: bytes u32 | tail u32 | count u16 | entries | 0xff
// Entry: size of the previous entry, u8, or 0xfe and u32 | head | data

bool VisitZiplistEntry(uint8_t head, Reader& in, ElementVisitor visit) {
  switch (head >> 6) {
    case 0:
      return visit(in.TakeBytes(head)) && in.ok();
    case 1: {
      const auto size = static_cast<uint64_t>((head & 0x3f) << 8 | in.Take<uint8_t>());
      return visit(in.TakeBytes(size)) && in.ok();
    }
    case 2:
      if (head != 0x80) return false;
      return visit(in.TakeBytes(__builtin_bswap32(in.Take<uint32_t>()))) && in.ok();
    default:
      break;
  }
  switch (head) {
    case 0xc0:
      return VisitInteger(TakeSigned(in, 2), visit);
    case 0xd0:
      return VisitInteger(TakeSigned(in, 4), visit);
    case 0xe0:
      return VisitInteger(TakeSigned(in, 8), visit);
    case 0xf0:
      return VisitInteger(TakeSigned(in, 3), visit);
    case 0xfe:
      return VisitInteger(TakeSigned(in, 1), visit);
    default:
      return head >= 0xf1 && head <= 0xfd && VisitInteger((head & 0x0f) - 1, visit);
  }
}

// Zipmap: count u8 | pairs | 0xff
// A pair: size | field | size | unused u8 | value | as many unused bytes; a size: u8, or 0xfe and
// u32
uint64_t TakeZipmapSize(uint8_t first, Reader& in) {
  return first == 0xfe ? in.Take<uint32_t>() : first;
}

}  // namespace

bool ForEachInListpack(std::string_view blob, ElementVisitor visit) {
  Reader in(blob);
  if (in.Take<uint32_t>() != blob.size()) return false;
  const auto count = in.Take<uint16_t>();
  size_t seen = 0;
  for (uint8_t head = in.Take<uint8_t>(); in.ok() && head != kEndByte; head = in.Take<uint8_t>()) {
    const size_t before = in.rest().size();
    if (!VisitListpackElement(head, in, visit)) return false;
    in.TakeBytes(BackSize(1 + before - in.rest().size()));
    ++seen;
  }
  constexpr auto kUnknown = std::numeric_limits<uint16_t>::max();
  return AtEnd(in) && (count == kUnknown || count == seen);
}

bool ForEachInZiplist(std::string_view blob, ElementVisitor visit) {
  Reader in(blob);
  if (in.Take<uint32_t>() != blob.size()) return false;
  in.Take<uint32_t>();
  const auto count = in.Take<uint16_t>();
  size_t seen = 0;
  for (uint8_t first = in.Take<uint8_t>(); in.ok() && first != kEndByte;
       first = in.Take<uint8_t>()) {
    if (first == 0xfe) in.Take<uint32_t>();
    if (!VisitZiplistEntry(in.Take<uint8_t>(), in, visit) || !in.ok()) return false;
    ++seen;
  }
  constexpr auto kUnknown = std::numeric_limits<uint16_t>::max();
  return AtEnd(in) && (count == kUnknown || count == seen);
}

bool ForEachInZipmap(std::string_view blob, ElementVisitor visit) {
  Reader in(blob);
  in.Take<uint8_t>();
  for (uint8_t first = in.Take<uint8_t>(); in.ok() && first != kEndByte;
       first = in.Take<uint8_t>()) {
    const std::string_view field = in.TakeBytes(TakeZipmapSize(first, in));
    const uint64_t size = TakeZipmapSize(in.Take<uint8_t>(), in);
    const auto unused = in.Take<uint8_t>();
    const std::string_view value = in.TakeBytes(size);
    in.TakeBytes(unused);
    if (!in.ok() || !visit(field) || !visit(value)) return false;
  }
  return AtEnd(in);
}

bool ForEachInIntset(std::string_view blob, ElementVisitor visit) {
  Reader in(blob);
  const auto width = in.Take<uint32_t>();
  const auto count = in.Take<uint32_t>();
  if (width != 2 && width != 4 && width != 8) return false;
  if (in.rest().size() != uint64_t{width} * count) return false;
  for (uint32_t i = 0; i < count; ++i) {
    if (!VisitInteger(TakeSigned(in, width), visit)) return false;
  }
  return AtEnd(in);
}

}  // namespace storage::rdb
