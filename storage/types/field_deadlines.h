// The deadlines of a hash's fields, allocated only for hashes that have any. The class has no
// clock: the caller deletes expired fields.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "storage/types/sorted_set.h"

namespace storage {

class FieldDeadlines {
 public:
  // About 8,900 years, which a score holds exactly. Redis has the same limit.
  static constexpr int64_t kMaxMs = (int64_t{1} << 48) - 1;

  size_t size() const { return by_time_.size(); }
  std::optional<int64_t> Of(std::string_view field) const;
  void Set(std::string_view field, int64_t at_ms);  // From 0 to kMaxMs.
  bool Clear(std::string_view field) { return by_time_.Remove(field); }
  // The earliest and the latest. Must not be empty.
  int64_t first() const { return AtRank(0); }
  int64_t last() const { return AtRank(size() - 1); }
  size_t CountDue(int64_t now_ms) const {
    return by_time_.CountAtOrBelow(static_cast<double>(now_ms));
  }
  // Stops before the first field that `takes` refuses.
  std::vector<std::string> DueBy(int64_t now_ms,
                                 base::FunctionRef<bool(std::string_view)> takes) const;
  // In order of time. The view lives until `visit` returns.
  void ForEach(base::FunctionRef<void(std::string_view field, int64_t at_ms)> visit) const;

  size_t memory_bytes() const { return by_time_.memory_bytes(); }
  uint64_t Defragment(uint64_t cursor, Mover& mover) { return by_time_.Defragment(cursor, mover); }
  const SortedSet& by_time() const { return by_time_; }  // They are encoded as this set.

 private:
  int64_t AtRank(size_t rank) const;

  SortedSet by_time_;
};

}  // namespace storage
