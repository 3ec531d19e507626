// Distinct rules of one kind, such as the key patterns of a selector. A change takes logarithmic
// time, and the rules can be listed in the order in which they were given.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace server::acl {

class RuleSet {
 public:
  struct Rule {
    uint64_t number;
    uint8_t flags = 0;
  };
  using Map = std::map<std::string, Rule, std::less<>>;

  // A rule that exists keeps its position, and gains the flags.
  void Add(std::string_view text, uint8_t flags = 0) {
    rules_.try_emplace(std::string(text), Rule{added_++}).first->second.flags |= flags;
  }
  bool Remove(const std::string& text) { return rules_.erase(text) != 0; }
  void RemoveWithPrefix(std::string_view prefix) {
    auto rule = rules_.lower_bound(prefix);
    while (rule != rules_.end() && rule->first.starts_with(prefix)) rule = rules_.erase(rule);
  }
  void Clear() { rules_.clear(); }

  bool Contains(std::string_view text) const { return rules_.contains(text); }
  const Map& by_text() const { return rules_; }
  std::vector<const Map::value_type*> InOrder() const {
    std::vector<const Map::value_type*> rules;
    rules.reserve(rules_.size());
    for (const auto& rule : rules_) rules.push_back(&rule);
    std::ranges::sort(rules, {}, [](const auto* rule) { return rule->second.number; });
    return rules;
  }

 private:
  Map rules_;
  uint64_t added_ = 0;
};

}  // namespace server::acl
