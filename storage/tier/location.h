// Where a value lies on disk. Records never change, so a location stays valid when its key is
// renamed, moved or given a deadline.
#pragma once

#include <cstddef>
#include <cstdint>

namespace storage {

// A value may leave memory if it takes more than the first and less than the second.
inline constexpr size_t kResidentValueBytes = 448;
inline constexpr size_t kHugeValueBytes = 1 << 20;

struct Location {
  static constexpr size_t kUnitBytes = 64;
  static constexpr size_t kBytesMax = (size_t{1} << 21) - 2 * kUnitBytes;  // Of an encoded value.
  static constexpr uint64_t kOffsetMax = (uint64_t{1} << 27) - 1;

  // Both are within the limits above.
  void SetRecord(uint64_t at, size_t record_bytes) {
    offset = at & kOffsetMax;
    size = record_bytes & 0x1f'ffff;
  }
  void set_value_bytes(size_t bytes) { units = ((bytes + kUnitBytes - 1) / kUnitBytes) & 0x7fff; }
  size_t value_bytes() const { return units * kUnitBytes; }  // Uncompressed, and rounded up.
  uint64_t id() const { return uint64_t{file} << 32 | offset; }

  uint32_t file = 0;  // 0: the value is in no file.
  uint32_t checksum = 0;
  uint64_t offset : 27 = 0;
  uint64_t size : 21 = 0;
  uint64_t units : 15 = 0;
  uint64_t is_cold : 1 = 0;  // In an item: the value is not in memory.
};

static_assert(sizeof(Location) == 16);

}  // namespace storage
