#include "discovery/home_keys.h"

#include <algorithm>

#include "base/parse_number.h"
#include "base/text.h"

namespace discovery {

std::optional<std::string> ParsePattern(std::string_view hex) {
  if (hex.empty() || hex.size() % 2 != 0 || hex.size() > 2 * kPatternBytesMax) return std::nullopt;
  std::string pattern;
  for (; !hex.empty(); hex.remove_prefix(2)) {
    const auto byte = base::ParseNumber<unsigned char>(hex.substr(0, 2), 16);
    if (!byte) return std::nullopt;
    pattern += static_cast<char>(*byte);
  }
  return pattern;
}

bool HomeKeys::Contains(std::string_view key, uint16_t usual_slot) const {
  const std::string_view hashed = HashedPart(key);
  return std::ranges::any_of(rules, [&](const HomeRule& rule) {
    return MatchesPattern(rule.pattern, hashed) && rule.slots.Contains(usual_slot);
  });
}

bool HomeKeys::Covers(std::string_view pattern) const {
  return std::ranges::any_of(rules, [&](const HomeRule& rule) {
    return !rule.leaves && MatchesPattern(rule.pattern, pattern);
  });
}

std::string HomeKeys::ToString() const {
  std::string text;
  for (const HomeRule& rule : rules)
    text += base::ToHex(rule.pattern) + (rule.leaves ? ":1:" : ":0:") + rule.slots.ToString() + "/";
  return text;
}

std::optional<HomeKeys> HomeKeys::Parse(std::string_view text) {
  HomeKeys home;
  while (!text.empty()) {
    std::string_view rule = base::TakePart(text, '/');
    std::optional<std::string> pattern = ParsePattern(base::TakePart(rule, ':'));
    const std::string_view leaves = base::TakePart(rule, ':');
    if (leaves != "0" && leaves != "1") return std::nullopt;
    std::optional<SlotSet> slots = SlotSet::Parse(rule);
    if (!pattern || !slots || home.rules.size() == kHomeRulesMax) return std::nullopt;
    home.rules.push_back({std::move(*pattern), std::move(*slots), leaves == "1"});
  }
  return home;
}

bool KeySet::ContainsKey(std::string_view key) const {
  if (homes.empty()) return slots.ContainsKey(key);
  return std::ranges::any_of(
      homes, [&](const HomeKeys& home) { return slots.Contains(home.SlotOf(key)); });
}

KeySet KeySet::With(const KeySet& other) const {
  if (other.empty()) return *this;
  KeySet both{slots.With(other.slots), homes};
  if (homes.empty() != other.homes.empty()) both.homes.emplace_back();
  for (const HomeKeys& home : other.homes) {
    if (std::ranges::count(both.homes, home) == 0) both.homes.push_back(home);
  }
  return both;
}

std::string KeySet::ToString() const {
  if (empty()) return "";
  std::string text = slots.ToString();
  for (const HomeKeys& home : homes) text += ";" + home.ToString();
  return text;
}

std::optional<KeySet> KeySet::Parse(std::string_view text) {
  const auto count = static_cast<size_t>(std::ranges::count(text, ';'));
  std::optional<SlotSet> slots = SlotSet::Parse(base::TakePart(text, ';'));
  if (!slots) return std::nullopt;
  KeySet keys{std::move(*slots)};
  while (keys.homes.size() < count) {
    std::optional<HomeKeys> home = HomeKeys::Parse(base::TakePart(text, ';'));
    if (!home) return std::nullopt;
    keys.homes.push_back(std::move(*home));
  }
  return keys;
}

}  // namespace discovery
