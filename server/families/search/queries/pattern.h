// A term of a query that stands for many words or tags: a part, a wildcard or a fuzzy word.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/families/search/queries/query.h"

namespace server::queries {

class Pattern {
 public:
  explicit Pattern(const Term& term);  // The term must outlive it.

  bool Matches(std::string_view text) const;
  // The same, but it adds to `spent`, and gives up with false once that exceeds `work_max`.
  bool Matches(std::string_view text, uint64_t& spent, uint64_t work_max) const;
  uint64_t work() const;            // Of Matches with a short text, in units of about a nanosecond.
  std::string_view prefix() const;  // All matches start with it.

  // For a fuzzy word, returns a text after `text` such that no match lies between the two. Returns
  // nullopt if no match follows. A sorted dictionary thus needs to show only few of its words.
  std::optional<std::string> SkipFrom(std::string_view text) const;

 private:
  struct Character {
    uint64_t code;  // The padded bytes, and their number. It sorts as the bytes do.
    std::string_view bytes;
  };

  struct Comparison {
    bool matches = false;
    std::optional<size_t> dead_end = {};  // The offset of the character that rules out any match.
    const Character* instead = nullptr;   // The next higher one that does not.
  };

  static Character FirstOf(std::string_view text);
  Comparison CompareFuzzy(std::string_view text) const;

  const Term* term_;
  std::vector<Character> word_;  // If it is fuzzy.
};

}  // namespace server::queries
