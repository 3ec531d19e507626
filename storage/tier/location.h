// Where a value lies on disk. Records never change, so a location stays valid when its key is
// renamed, moved or given a deadline.
//
// The item itself holds the location. A cold GET is therefore one read, and dropping the value from
// memory needs no write.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace storage {

// A value may leave memory if it takes more than the first and less than the second.
inline constexpr size_t kResidentValueBytes = 448;
inline constexpr size_t kMovableBytesMax = 256 << 20;
// From about this size on, a value is written and read in blocks.
inline constexpr size_t kHugeValueBytes = 1 << 20;

struct Location {
  static constexpr size_t kUnitBytes = 64;
  static constexpr size_t kBytesMax = (size_t{1} << 21) - 2 * kUnitBytes;  // Without blocks.
  static constexpr size_t kBlocksScale = 256;  // With blocks, sizes are this much coarser.
  static constexpr uint64_t kOffsetMax = (uint64_t{1} << 26) - 1;
  static constexpr uint32_t kNoFile = 0x7fff'ffff;

  // For a value whose present version has no record on this replica.
  static Location Lost() { return {.file = kNoFile}; }
  bool is_lost() const { return file == kNoFile; }

  // Set `has_blocks` first. The arguments are within the limits above.
  void SetRecord(uint32_t number, uint64_t at, size_t record_bytes) {
    file = number & kNoFile;
    offset = at & kOffsetMax;
    record_units = (record_bytes / scale()) & 0x1f'ffff;
  }
  void set_value_bytes(size_t bytes) {
    const size_t unit = kUnitBytes * scale();
    value_units = ((std::min(bytes, bytes_max()) + unit - 1) / unit) & 0x7fff;
  }
  size_t scale() const { return has_blocks ? kBlocksScale : 1; }
  size_t bytes_max() const { return kBytesMax * scale(); }
  size_t size() const { return record_units * scale(); }  // Of the record.
  // What a read of the value holds: its encoding, or with blocks about the decoded value.
  size_t value_bytes() const { return value_units * kUnitBytes * scale(); }
  // The same together with the value in the keyspace.
  size_t load_bytes() const { return (has_blocks ? 1 : 2) * value_bytes(); }
  uint64_t id() const { return uint64_t{file} << 32 | offset; }

  uint32_t file : 31 = 0;          // 0: the value is in no file.
  uint32_t is_unreadable : 1 = 0;  // Neither further reads nor peers have brought the value back.
  uint32_t checksum = 0;
  uint64_t offset : 26 = 0;
  uint64_t record_units : 21 = 0;
  uint64_t value_units : 15 = 0;
  uint64_t has_blocks : 1 = 0;
  uint64_t is_cold : 1 = 0;  // In an item: the value is not in memory.
};
static_assert(sizeof(Location) == 16);

}  // namespace storage
