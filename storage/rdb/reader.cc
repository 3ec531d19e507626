#include "storage/rdb/reader.h"

#include <liblzf/lzf.h>

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "storage/rdb/format.h"
#include "storage/types/number.h"

namespace storage::rdb {
namespace {

constexpr size_t kLzfRunBytesMax = 264;  // Three bytes of LZF data expand to this.
constexpr size_t kLzfDistanceMax = 8 << 10;

}  // namespace

bool Reader::Expect(uint64_t size) {
  if (ok_ && size > rest_.size() && (source_ == nullptr || !source_->Has(rest_.size(), size)))
    Fail();
  return ok_;
}

// The budget measures what was written under the previous reservation, so estimates do not add up.
bool Reader::AskBudget(uint64_t bytes) {
  if (!ok_) return false;
  granted_bytes_ = base::kUnreservedBytes;
  reservation_ = base::Reservation(budget_, use_);
  lacks_memory_ = !reservation_.Grow(bytes + granted_bytes_);
  if (lacks_memory_) Fail();
  return ok_;
}

bool Reader::Refill(uint64_t size) {
  if (ok_ && source_ != nullptr) rest_ = source_->Refill(rest_.size(), size);
  if (size > rest_.size()) Fail();
  return ok_;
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

std::string_view Reader::TakeStringView() {
  if (!joined_.empty()) std::string().swap(joined_);
  const uint64_t size = BeginString();
  if (size > kStringBytesMax) Fail();
  if (!Reserve(size)) return {};
  if (size <= kPieceBytes) return StringBytes();
  if (compressed_bytes_ == 0 && size <= rest_.size())
    return TakeBytes(std::exchange(missing_bytes_, 0));
  joined_.reserve(size);
  while (ok_ && joined_.size() < size) joined_ += StringBytes();
  return Reserve(size) ? joined_ : std::string_view();
}

uint64_t Reader::BeginString() {
  whole_ = {};
  missing_bytes_ = compressed_bytes_ = 0;
  const Length length = TakeLengthOrEncoding();
  if (length.is_encoding) {
    if (length.value == static_cast<uint64_t>(StringEncoding::kLzf)) return BeginCompressed();
    whole_ = TakeInteger(length.value);
  } else if (length.value <= kPieceBytes) {
    whole_ = TakeBytes(length.value);
  } else if (Expect(length.value)) {
    longest_string_ = std::max(longest_string_, length.value);
    missing_bytes_ = length.value;
  }
  return ok_ ? whole_.size() + missing_bytes_ : 0;
}

std::string_view Reader::StringBytes() {
  if (!ok_) return {};
  if (missing_bytes_ == 0) return std::exchange(whole_, {});
  if (compressed_bytes_ > 0) return DecompressPiece();
  const std::string_view piece = TakeBytes(std::min(missing_bytes_, kPieceBytes));
  missing_bytes_ -= piece.size();
  return piece;
}

std::string_view Reader::TakeInteger(uint64_t encoding) {
  switch (static_cast<StringEncoding>(encoding)) {
    case StringEncoding::kInt8:
      return FormatInteger(Take<int8_t>(), digits_);
    case StringEncoding::kInt16:
      return FormatInteger(Take<int16_t>(), digits_);
    case StringEncoding::kInt32:
      return FormatInteger(Take<int32_t>(), digits_);
    case StringEncoding::kLzf:
      break;
  }
  Fail();
  return {};
}

uint64_t Reader::BeginCompressed() {
  const uint64_t compressed_size = TakeLength();
  const uint64_t size = TakeLength();
  if (!Expect(compressed_size)) return 0;
  // LZF's ratios bound the memory for forged sizes.
  if (compressed_size == 0 || size == 0 || size / (kLzfRunBytesMax / 3) > compressed_size ||
      compressed_size / 2 > size) {
    Fail();
  } else if (size > kPieceBytes) {
    longest_string_ = std::max({longest_string_, size, compressed_size});
    missing_bytes_ = size;
    compressed_bytes_ = compressed_size;
    window_.clear();
  } else if (const std::string_view compressed = TakeBytes(compressed_size); ok_) {
    if (window_.size() < size) window_.resize(size);
    whole_ = {window_.data(),
              lzf_decompress(compressed.data(), static_cast<unsigned>(compressed_size),
                             window_.data(), static_cast<unsigned>(size))};
    if (whole_.size() != size) Fail();
  }
  return ok_ ? size : 0;
}

// liblzf needs its whole input and output in memory.
std::string_view Reader::DecompressPiece() {
  const size_t begin = std::min(window_.size(), kLzfDistanceMax);
  window_.erase(0, window_.size() - begin);
  window_.resize(begin + kPieceBytes + kLzfRunBytesMax);
  size_t size = 0;
  while (ok_ && compressed_bytes_ > 0 && size < kPieceBytes) size += DecompressRun(begin + size);
  if (size > missing_bytes_ || (size == missing_bytes_) != (compressed_bytes_ == 0)) Fail();
  if (!ok_) return {};
  missing_bytes_ -= size;
  window_.resize(begin + size);
  return std::string_view(window_).substr(begin);
}

// Writes one run to the window, and returns its size:
//   000lllll | l + 1 bytes
//   lllddddd | if l is 7, a byte to add to it | dddddddd     repeats l + 2 bytes from d + 1 back
size_t Reader::DecompressRun(size_t at) {
  const size_t first = Take<uint8_t>();
  const size_t kind = first >> 5;
  const size_t operand_bytes = kind == 0 ? first + 1 : 1 + kind / 7;
  if (operand_bytes >= compressed_bytes_) Fail();
  const std::string_view operand = TakeBytes(operand_bytes);
  if (!ok_) return 0;
  compressed_bytes_ -= 1 + operand_bytes;
  char* const to = window_.data() + at;
  if (kind == 0) return operand.copy(to, operand_bytes);
  const size_t size = kind + 2 + (kind == 7 ? size_t{static_cast<uint8_t>(operand.front())} : 0);
  const size_t distance = ((first & 31) << 8) + static_cast<uint8_t>(operand.back()) + 1;
  if (distance > at) {
    Fail();
    return 0;
  }
  // A run may overlap its source, so the part that can be copied doubles with each step.
  for (size_t done = 0; done < size; done += done + distance)
    std::memcpy(to + done, to - distance, std::min(done + distance, size - done));
  return size;
}

void Reader::SkipString() {
  const Length length = TakeLengthOrEncoding();
  constexpr auto kLzf = static_cast<uint64_t>(StringEncoding::kLzf);
  if (!length.is_encoding) {
    TakeBytes(length.value);
  } else if (length.value < kLzf) {
    TakeBytes(uint64_t{1} << length.value);
  } else if (length.value == kLzf) {
    const uint64_t compressed_size = TakeLength();
    TakeLength();
    TakeBytes(compressed_size);
  } else {
    Fail();
  }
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
