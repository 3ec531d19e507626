// The keys that are kept together in one slot (docs/internals/slots.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "discovery/slot_set.h"

namespace discovery {

inline constexpr uint16_t kHomeSlot = 0;
inline constexpr size_t kPatternBytesMax = 64;
inline constexpr size_t kHomeRulesMax = 128;

// A pattern is a whole name, or a prefix followed by '*'. It is compared with the hashed part of a
// key, so keys with the same hash tag are never separated.
inline bool MatchesPattern(std::string_view pattern, std::string_view hashed_part) {
  if (!pattern.ends_with('*')) return hashed_part == pattern;
  return hashed_part.starts_with(pattern.substr(0, pattern.size() - 1));
}
// Reads a pattern in hexadecimal. The text is untrusted.
std::optional<std::string> ParsePattern(std::string_view hex);

struct HomeRule {
  std::string pattern;
  SlotSet slots = {};   // A matching key has kHomeSlot if its usual slot is one of these.
  bool leaves = false;  // `slots` is shrinking to none. Otherwise it grows to all.

  bool is_complete() const { return !leaves && slots.size() == kSlots; }
  bool operator==(const HomeRule&) const = default;
};

struct HomeKeys {
  std::vector<HomeRule> rules = {};

  uint16_t SlotOf(std::string_view key) const {
    const uint16_t usual = discovery::SlotOf(key);
    return !rules.empty() && Contains(key, usual) ? kHomeSlot : usual;
  }
  bool Contains(std::string_view key, uint16_t usual_slot) const;
  // Whether a rule that does not leave matches all that the pattern matches.
  bool Covers(std::string_view pattern) const;
  bool operator==(const HomeKeys&) const = default;

  // For each rule: <pattern in hexadecimal>:<leaves>:<slots>/
  std::string ToString() const;
  static std::optional<HomeKeys> Parse(std::string_view text);  // The text is untrusted.
};

// The keys that lie in `slots` under any of `homes`, or without homes by their usual slots. It does
// not depend on the present map, so it means the same whenever a log is replayed.
struct KeySet {
  SlotSet slots = {};
  std::vector<HomeKeys> homes = {};

  bool empty() const { return slots.empty(); }
  bool ContainsKey(std::string_view key) const;
  // Contains at least the keys of both.
  KeySet With(const KeySet& other) const;

  // <slots>, and for each of the homes: ;<HomeKeys>
  std::string ToString() const;
  static std::optional<KeySet> Parse(std::string_view text);
};

}  // namespace discovery
