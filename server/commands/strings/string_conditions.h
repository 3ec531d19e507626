// Compare and set, compare and delete: what SET and DELEX ask of the value that is there. Of newer
// Redis versions than most commands here.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/call/command.h"

namespace server::commands {

class ValueCondition {
 public:
  // Takes `IFEQ value` and its like: IFNE, and IFDEQ and IFDNE, which compare digests. False when
  // `name` is none of them, or one was taken already.
  bool Take(std::string_view name, std::string_view argument);
  bool given() const { return kind_ != Kind::kNone; }
  // Absent is equal to nothing.
  bool Holds(std::optional<std::string_view> value) const;

 private:
  enum class Kind { kNone, kEqual, kOther, kDigestEqual, kDigestOther };
  Kind kind_ = Kind::kNone;
  std::string_view argument_;
};

// As DIGEST replies it: XXH3 in 16 hexadecimal digits.
std::string ValueDigest(std::string_view value);

void DelEx(Call& call);
void Digest(Call& call);

// clang-format off
inline constexpr Command kStringConditionCommands[] = {
    {"delex", -2, kWrite | kFast, {1, 1, 1}, DelEx, nullptr,
     "string", "8.4.0", "Deletes a key, optionally depending on its string or its digest"},
    {"digest", 2, kRead | kFast, {1, 1, 1}, Digest, nullptr,
     "string", "8.4.0", "Hashes a string with XXH3"},
};
// clang-format on

}  // namespace server::commands
