// Parses the EX, PX, EXAT and PXAT options, and sets deadlines so that all replicas agree on them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "server/call/call.h"

namespace server::commands {

class ExpireOption {
 public:
  enum class Unit { kNone, kSeconds, kMilliseconds, kUnixSeconds, kUnixMilliseconds };

  struct Deadline {
    int64_t at_ms = storage::kNoExpiry;
    std::string error;  // Empty if `at_ms` is valid.
  };

  ExpireOption() = default;
  ExpireOption(Unit unit, std::string_view amount) : unit_(unit), amount_(amount) {}

  // Accepts an option such as `EX 10`. Returns false if `name` is no expiry option or differs from
  // an earlier one. If the same option is repeated, the last one wins, as in Redis.
  bool Take(std::string_view name, std::string_view amount);
  bool given() const { return unit_ != Unit::kNone; }

  // Requires given(). `command` appears in the error message.
  Deadline DeadlineMs(int64_t now_ms, std::string_view command) const;

 private:
  Unit unit_ = Unit::kNone;
  std::string_view amount_;
};

std::string InvalidExpireTime(std::string_view command);

// Sets the deadline of a live key, or deletes the key if the deadline has passed on the leader's
// clock, and logs the effect. A replica that applies the log ignores its clock and always sets the
// deadline.
void ExpireKeyAt(Call& call, storage::Item* item, const storage::HashedKey& key,
                 int64_t deadline_ms);

}  // namespace server::commands
