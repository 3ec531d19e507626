// What the cache commands know about a key besides its value: its tags, its lease, and how long it
// may be served stale. Only keys that have one of these have a note.
//
// A lease on a missing key and a stale value are hidden items of the ordinary table
// (ItemHead::hidden). So undo, eviction, FLUSHDB and SWAPDB need no second table.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/types/varint.h"

namespace storage {

inline constexpr size_t kTagsMax = 64;  // Of one key.
inline constexpr size_t kTagBytesMax = 256;

// Views distinct tags, each behind its size as a varint.
class Tags {
 public:
  Tags() = default;
  explicit Tags(std::string_view bytes) : bytes_(bytes) {}

  std::string_view bytes() const { return bytes_; }
  bool empty() const { return bytes_.empty(); }
  size_t size() const;
  bool Has(std::string_view tag) const;
  void ForEach(const auto& visit) const {
    std::string_view rest = bytes_;
    while (const std::optional<std::string_view> tag = TakeString(rest)) visit(*tag);
  }

  // Adds a tag to the bytes of a list. Returns false if the list has it already.
  static bool Add(std::string_view tag, std::string& bytes);

 private:
  std::string_view bytes_;
};

// The right to compute a key's value.
struct KeyLease {
  uint64_t token = 0;    // 0: there is no lease.
  int64_t until_ms = 0;  // Unix time.
  // Orders the lease among the invalidations that this replica has seen; see NoteIndex. It is never
  // stored or sent, and 0 means that the order is unknown.
  uint64_t serial = 0;

  bool IsLive(int64_t now_ms) const { return token != 0 && now_ms < until_ms; }
};

struct Note {
  int64_t stale_ms = 0;  // The value may be served stale until this long after the deadline.
  KeyLease lease = {};
  Tags tags = {};

  std::string Encode() const;  // For the log and for checkpoints. Empty if there is nothing to say.
  std::string Pack() const;    // The same with the lease's serial, for an item.
  // Reads the result of Encode, and views `bytes`. They are untrusted.
  static std::optional<Note> Decode(std::string_view bytes);
  static Note Unpack(std::string_view bytes);
};

}  // namespace storage
