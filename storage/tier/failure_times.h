// Remembers since when each record of a keyspace cannot be read. A repaired value gets a new
// record, and thus a new time if it is damaged again.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "storage/tier/location.h"

namespace storage {

class FailureTimes {
 public:
  static constexpr size_t kRecordsMax = 4096;
  static constexpr uint64_t kRememberedMs = 600'000;  // After the last failure of any record.

  // Returns the time of the record's first failure, or nothing if too many others have failed.
  std::optional<uint64_t> OnFailure(const Location& record, uint64_t now_ms);
  void OnMoved(const Location& from, const Location& to);  // The copy keeps the damage.
  void OnRepaired(const Location& record) { since_ms_.erase(record.id()); }

 private:
  std::map<uint64_t, uint64_t> since_ms_;  // By Location::id.
  uint64_t last_ms_ = 0;
};

}  // namespace storage
