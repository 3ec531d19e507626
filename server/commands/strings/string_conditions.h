// The conditions of SET and DELEX on the current value (compare-and-set, compare-and-delete). They
// come from newer Redis versions than most commands.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "server/call/command.h"

namespace server::commands {

class ValueCondition {
 public:
  // Accepts IFEQ and IFNE, and IFDEQ and IFDNE, which compare digests. Returns false for any other
  // `name`, or if another kind of condition is already set.
  bool Take(std::string_view name, std::string_view argument);
  bool given() const { return kind_ != Kind::kNone; }
  // Returns the error for a digest of the wrong length, or an empty string.
  std::string_view WhyInvalid() const;
  // A missing key equals no value.
  bool Holds(std::optional<std::string_view> value) const;

 private:
  enum class Kind { kNone, kEqual, kOther, kDigestEqual, kDigestOther };
  Kind kind_ = Kind::kNone;
  std::string_view argument_;
};

// Returns the reply of DIGEST: XXH3 in 16 hexadecimal digits.
std::string ValueDigest(std::string_view value);

void DelEx(Call& call);
void DelIfEq(Call& call);
void Digest(Call& call);

// clang-format off
inline constexpr Command kStringConditionCommands[] = {
    {"delex", -2, kWrite | kFast, {1, 1, 1}, DelEx, nullptr,
     "string", "8.4.0", "Deletes a key, optionally depending on its string or its digest"},
    {"delifeq", 3, kWrite | kFast, {1, 1, 1}, DelIfEq, nullptr,
     "string", "9.0.0", "Deletes a key if it holds the given string"},
    {"digest", 2, kRead | kFast, {1, 1, 1}, Digest, nullptr,
     "string", "8.4.0", "Hashes a string with XXH3"},
};
// clang-format on

}  // namespace server::commands
