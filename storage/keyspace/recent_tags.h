// Remembers for each tag the serial of its last event, within a bounded memory. A tag that is not
// remembered counts as having had the newest event that was forgotten.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <unordered_map>

namespace storage {

class RecentTags {
 public:
  explicit RecentTags(size_t tags_max) : tags_max_(tags_max) {}

  void Add(uint64_t tag_hash, uint64_t serial);  // Serials never decrease.
  void ForgetBefore(uint64_t serial);            // Some such events may stay for a while.

  uint64_t LastOf(uint64_t tag_hash) const;  // Never too low. 0: it has had no event.
  uint64_t last() const { return last_; }    // Of any tag.
  size_t memory_bytes() const;

 private:
  struct Event {
    uint64_t tag_hash;
    uint64_t serial;
  };

  void TakeOldest();

  const size_t tags_max_;
  std::unordered_map<uint64_t, uint64_t> serials_;
  std::deque<Event> order_;  // One for each tag, which may have had later ones.
  uint64_t last_ = 0;
  uint64_t forgotten_ = 0;
};

}  // namespace storage
