// A position in the replication stream of a Redis master.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

namespace server {

struct MasterPosition {
  std::string id;      // The replication id.
  int64_t offset = 0;  // The number of bytes of the stream that are applied.
  int database = 0;    // The database that the stream has selected there.

  bool operator==(const MasterPosition&) const = default;

  // "<id> <offset> <database>", as the log and checkpoints store it.
  std::string Encode() const;
  static std::optional<MasterPosition> Decode(std::string_view text);
};

bool IsReplicationId(std::string_view text);

// Finds the offset in a master's stream up to which a replica's log is synced, for WAITAOF.
class SyncedOffset {
 public:
  // The log up to `sequence` holds the stream up to `offset`. Neither may decrease.
  void OnWritten(uint64_t sequence, int64_t offset) {
    const bool replaces = !unsynced_.empty() &&
                          (unsynced_.back().sequence == sequence || unsynced_.size() == kMarksMax);
    if (replaces) unsynced_.pop_back();
    unsynced_.push_back({sequence, offset});
  }

  // Returns the offset for a log that is synced up to `sequence`, or 0 if none is known yet.
  int64_t Advance(uint64_t sequence) {
    for (; !unsynced_.empty() && unsynced_.front().sequence <= sequence; unsynced_.pop_front())
      offset_ = unsynced_.front().offset;
    return offset_;
  }

 private:
  static constexpr size_t kMarksMax = 4096;  // With fewer marks, the offset only advances later.
  struct Mark {
    uint64_t sequence;
    int64_t offset;
  };

  std::deque<Mark> unsynced_;
  int64_t offset_ = 0;
};

}  // namespace server
