// Redis's RDB format for single values, as used by DUMP and RESTORE.
//
//   type u8 | value | version u16 | CRC-64 of all before it, u64; both little-endian
//
// Lengths:
//   00llllll                 6 bits
//   01llllll llllllll        14 bits
//   0x80 l32 or 0x81 l64     big-endian
//   11000000 + n             no length, but one of the encodings of a string below
// Strings: a length and its bytes, or an integer of 8, 16 or 32 bits, little-endian, that stands
// for its digits, or both lengths (compressed, original) and LZF data.
#pragma once

#include <cstdint>

namespace storage::rdb {

inline constexpr uint16_t kVersion = 10;             // Redis 7.0. Written by default.
inline constexpr uint16_t kVersionOfDeadlines = 12;  // Redis 7.4. Written for field deadlines.
inline constexpr uint16_t kVersionOfProducers = 13;  // Redis 8.6. Written for XADD IDMP.
inline constexpr uint16_t kVersionOfTemplates = 15;  // Redis 8.10. Only read.
// Versions from this one on are Valkey's, whose types from 22 on differ from Redis's. Readability
// depends on the type and not on the version: newer versions still write the old types.
inline constexpr uint16_t kFirstOfValkey = 80;

// Names as in Redis, for the versions that wrote them.
enum class ValueType : uint8_t {
  kString = 0,
  kList = 1,
  kSet = 2,
  kSortedSet = 3,  // Scores are text.
  kHash = 4,
  kSortedSet2 = 5,  // Scores are doubles.
  kModule = 7,      // See module_data.h.
  kHashZipmap = 9,
  kListZiplist = 10,
  kSetIntset = 11,
  kSortedSetZiplist = 12,
  kHashZiplist = 13,
  kListQuicklist = 14,  // Nodes are ziplists.
  kStreamListpacks = 15,
  kHashListpack = 16,
  kSortedSetListpack = 17,
  kListQuicklist2 = 18,  // Nodes are listpacks or plain long elements.
  kStreamListpacks2 = 19,
  kSetListpack = 20,
  kStreamListpacks3 = 21,      // Consumers have two times.
  kHashOfValkey = 22,          // Each field with its value and a deadline i64, -1 for none.
  kHashMetadata = 24,          // Fields with deadlines: see encode.cc.
  kHashListpackEx = 25,        // The same as a listpack of (field, value, deadline).
  kStreamListpacks4 = 26,      // Adds the producers' deduplication state.
  kStreamListpacks5 = 27,      // Pending entries may have no consumer.
  kHashTemplateListpack = 29,  // See hash_templates.h, like the next.
  kHashTemplateArray = 31,
};

// Returns the lowest version that a reader needs for a type that we write.
constexpr uint16_t VersionFor(ValueType type) {
  if (type == ValueType::kHashOfValkey) return kFirstOfValkey;
  if (type == ValueType::kHashMetadata) return kVersionOfDeadlines;
  return type == ValueType::kStreamListpacks4 ? kVersionOfProducers : kVersion;
}

enum class StringEncoding : uint8_t { kInt8 = 0, kInt16 = 1, kInt32 = 2, kLzf = 3 };

// How a node of kListQuicklist2 holds its elements.
enum class NodeContainer : uint8_t { kPlain = 1, kPacked = 2 };

}  // namespace storage::rdb
