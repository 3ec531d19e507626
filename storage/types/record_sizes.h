// The memory of a value's elements or blocks. It also bounds the longest of them, which a parser of
// the value's encoding holds whole (docs/internals/large-values.md).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace storage {

inline constexpr size_t kLongRecordBytes = 512 << 10;

// Records below `kLongBytes` count only in the total.
template <size_t kLongBytes = kLongRecordBytes>
class RecordSizes {
 public:
  void Add(size_t bytes) {
    total_bytes_ += bytes;
    if (bytes < kLongBytes) return;
    long_units_ += UnitsOf(bytes);
    longest_units_ = std::max(longest_units_, UnitsOf(bytes));
  }
  void Remove(size_t bytes) {  // `bytes` was added before.
    total_bytes_ -= bytes;
    if (bytes < kLongBytes) return;
    long_units_ -= UnitsOf(bytes);
    longest_units_ = std::min(longest_units_, long_units_);
  }

  size_t total_bytes() const { return total_bytes_; }
  // Bounds the size of any `count` records, apart from the short ones. The bound of one record may
  // stay too high after the longest is removed, as long as other long ones remain.
  size_t longest_bytes(size_t count = 1) const {
    return std::min<size_t>(long_units_, count * longest_units_) * kUnitBytes;
  }

 private:
  static constexpr size_t kUnitBytes = 1 << 10;

  static uint32_t UnitsOf(size_t bytes) {
    return static_cast<uint32_t>((bytes + kUnitBytes - 1) / kUnitBytes);
  }

  size_t total_bytes_ = 0;
  uint32_t long_units_ = 0;
  uint32_t longest_units_ = 0;
};

}  // namespace storage
