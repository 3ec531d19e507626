// The layout of an RDB file. storage/rdb/format.h describes lengths, strings and values.
//
//   "REDIS" and 4 digits, or "VALKEY" and 3 digits | records | kEnd | CRC-64, since version 5
//
// A record is an opcode with its operands, or a key: type u8 | key string | value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace server {

inline constexpr size_t kRdbHeaderBytes = 9;
inline constexpr uint16_t kRdbVersionOfChecksums = 5;

// LoomCache's own AUX fields, which Redis skips.
// The tags of the next key, as a sequence of strings. It precedes the key's deadline.
inline constexpr std::string_view kRdbAuxTags = "loomcache-tags";
// In the header of a file that holds only some slots of a cluster: their ranges, as "0-99,200".
inline constexpr std::string_view kRdbAuxSlots = "loomcache-slots";
// In the header, for each search index and alias: its defining command, as a sequence of strings.
inline constexpr std::string_view kRdbAuxDefinition = "loomcache-definition";

// The last record: how many keys the file lacks, because their values were unreadable. It has ten
// digits.
inline constexpr std::string_view kRdbAuxMissing = "loomcache-missing-keys";
inline constexpr size_t kRdbMissingDigits = 10;

enum class RdbOpcode : uint8_t {
  kNoEviction = 241,       // Redis: the next key is exempt from eviction.
  kHashTemplate = 242,     // Redis: see storage/rdb/hash_templates.h.
  kKeyMetadata = 243,      // Redis: count | each: class u32, module data
  kSlotImport = 243,       // Valkey: job name | count | each: first slot, last slot
  kSlotInfo = 244,         // slot | keys | keys with a deadline
  kFunction = 245,         // The code of a library.
  kModuleAux = 247,        // module id | module data
  kIdle = 248,             // Seconds since the next key's last access.
  kFrequency = 249,        // The next key's LFU counter, u8.
  kAux = 250,              // name | value
  kResizeDb = 251,         // keys | keys with a deadline
  kDeadlineMs = 252,       // For the next key, i64.
  kDeadlineSeconds = 253,  // For the next key, i32.
  kSelectDb = 254,
  kEnd = 255,
};

}  // namespace server
