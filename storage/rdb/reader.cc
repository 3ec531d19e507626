#include "storage/rdb/reader.h"

#include <liblzf/lzf.h>

#include <bit>
#include <limits>
#include <optional>

#include "storage/rdb/format.h"
#include "storage/types/number.h"

namespace storage::rdb {
namespace {

std::string Digits(int64_t value) {
  IntegerBuffer buffer;
  return std::string(FormatInteger(value, buffer));
}

}  // namespace

std::string_view Reader::TakeBytes(uint64_t size) {
  if (size > rest_.size()) {
    Fail();
    return {};
  }
  const std::string_view bytes = rest_.substr(0, size);
  rest_.remove_prefix(size);
  return bytes;
}

Reader::Length Reader::TakeLengthOrEncoding() {
  const auto first = Take<uint8_t>();
  const uint64_t low = first & 0x3f;
  switch (first >> 6) {
    case 0:
      return {.value = low};
    case 1:
      return {.value = low << 8 | Take<uint8_t>()};
    case 3:
      return {.value = low, .is_encoding = true};
    default:
      break;
  }
  if (first == 0x80) return {.value = __builtin_bswap32(Take<uint32_t>())};
  if (first == 0x81) return {.value = __builtin_bswap64(Take<uint64_t>())};
  Fail();
  return {};
}

uint64_t Reader::TakeLength() {
  const Length length = TakeLengthOrEncoding();
  if (length.is_encoding) Fail();
  return ok_ ? length.value : 0;
}

std::string Reader::TakeString() {
  const Length length = TakeLengthOrEncoding();
  if (!length.is_encoding) {
    if (length.value > kStringBytesMax) Fail();
    return std::string(TakeBytes(length.value));
  }
  switch (static_cast<StringEncoding>(length.value)) {
    case StringEncoding::kInt8:
      return Digits(Take<int8_t>());
    case StringEncoding::kInt16:
      return Digits(Take<int16_t>());
    case StringEncoding::kInt32:
      return Digits(Take<int32_t>());
    case StringEncoding::kLzf:
      return TakeCompressed();
  }
  Fail();
  return {};
}

std::string Reader::TakeCompressed() {
  const uint64_t compressed_size = TakeLength();
  const uint64_t size = TakeLength();
  const std::string_view compressed = TakeBytes(compressed_size);
  // Three bytes of LZF data expand to at most 264. This bounds the memory for a forged size.
  constexpr uint64_t kRatioMax = 264 / 3;
  if (!ok_ || size == 0 || size > kStringBytesMax || size / kRatioMax > compressed.size()) {
    Fail();
    return {};
  }
  std::string text(size, '\0');
  const unsigned written =
      lzf_decompress(compressed.data(), static_cast<unsigned>(compressed.size()), text.data(),
                     static_cast<unsigned>(size));
  if (written == size) return text;
  Fail();
  return {};
}

double Reader::TakeTextDouble() {
  const auto size = Take<uint8_t>();
  if (size == 255) return -std::numeric_limits<double>::infinity();
  if (size == 254) return std::numeric_limits<double>::infinity();
  const std::optional<double> value = size == 253 ? std::nullopt : ParseDouble(TakeBytes(size));
  if (!value) Fail();  // 253 is NaN, which is not a valid score.
  return value.value_or(0);
}

}  // namespace storage::rdb
