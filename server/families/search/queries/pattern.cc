#include "server/families/search/queries/pattern.h"

#include <algorithm>
#include <array>
#include <cassert>
#include <numeric>
#include <utility>

#include "server/families/search/queries/limits.h"

namespace server::queries {
namespace {

// Only the first byte counts, so texts with a common prefix split alike even if they are not UTF-8.
size_t CharacterSize(char first) {
  const auto byte = static_cast<uint8_t>(first);
  if (byte < 0xc0) return 1;
  return byte < 0xe0 ? 2 : (byte < 0xf0 ? 3 : 4);
}

// Unlike a glob, it has no classes, and `?` is a whole character. After a mismatch, only the last
// star needs to take more.
bool MatchesWildcard(std::string_view pattern, std::string_view text, uint64_t& spent,
                     uint64_t work_max) {
  constexpr uint64_t kCharacterWork = 6;
  size_t next = 0;
  size_t after_star = 0;
  size_t star_end = 0;
  for (size_t at = 0; at < text.size();) {
    spent += kCharacterWork;
    if (spent > work_max) return false;
    const std::string_view rest = pattern.substr(next);
    const size_t escape = rest.size() > 1 && rest[0] == '\\' ? 1 : 0;
    if (rest.starts_with('*')) {
      after_star = ++next;
      star_end = at;
    } else if (rest.starts_with('?')) {
      ++next;
      at += CharacterSize(text[at]);
    } else if (!rest.empty() && rest[escape] == text[at]) {
      next += escape + 1;
      ++at;
    } else if (after_star != 0) {
      next = after_star;
      at = star_end += CharacterSize(text[star_end]);
    } else {
      return false;
    }
  }
  return pattern.find_first_not_of('*', next) == std::string_view::npos;
}

}  // namespace

Pattern::Pattern(const Term& term) : term_(&term) {
  if (term.match != Term::Match::kFuzzy) return;
  assert(term.text.size() <= kPatternBytesMax);
  for (std::string_view rest = term.text; !rest.empty();)
    rest.remove_prefix(word_.emplace_back(FirstOf(rest)).bytes.size());
}

Pattern::Character Pattern::FirstOf(std::string_view text) {
  Character first{0, text.substr(0, CharacterSize(text[0]))};
  first.code = first.bytes.size();
  for (size_t i = 0; i < first.bytes.size(); ++i)
    first.code |= uint64_t{static_cast<uint8_t>(text[i])} << (32 - 8 * i);
  return first;
}

// The Levenshtein distance, with one row for each character of the text. Cells that are further
// from the diagonal than the allowed edits cannot lead to a match, and are not computed.
Pattern::Comparison Pattern::CompareFuzzy(std::string_view text) const {
  const size_t edits = term_->edits;
  std::array<size_t, kPatternBytesMax + 1> row;
  std::iota(row.begin(), row.begin() + word_.size() + 1, size_t{0});
  size_t count = 0;
  for (size_t at = 0; at < text.size();) {
    const Character seen = FirstOf(text.substr(at));
    ++count;
    const size_t first = count > edits ? count - edits : 1;
    size_t diagonal = std::exchange(row[first - 1], count);
    size_t least = count;
    const Character* instead = nullptr;
    for (size_t i = first; i <= std::min(count + edits, word_.size()); ++i) {
      const Character& wanted = word_[i - 1];
      if (diagonal <= edits && wanted.code > seen.code &&
          (instead == nullptr || wanted.code < instead->code))
        instead = &wanted;
      const size_t replaced = diagonal + (wanted.code == seen.code ? 0 : 1);
      diagonal = std::exchange(row[i], std::min(replaced, std::min(row[i], row[i - 1]) + 1));
      least = std::min(least, row[i]);
    }
    if (least > edits) return {.dead_end = at, .instead = instead};
    at += seen.bytes.size();
  }
  return {.matches = row[word_.size()] <= edits};
}

bool Pattern::Matches(std::string_view text) const {
  uint64_t spent = 0;
  return Matches(text, spent, UINT64_MAX);
}

bool Pattern::Matches(std::string_view text, uint64_t& spent, uint64_t work_max) const {
  spent += term_->match == Term::Match::kInfix ? work() + text.size() : work();
  if (spent > work_max) return false;
  switch (term_->match) {
    case Term::Match::kPrefix:
      return text.starts_with(term_->text);
    case Term::Match::kSuffix:
      return text.ends_with(term_->text);
    case Term::Match::kInfix:
      return text.find(term_->text) != std::string_view::npos;
    case Term::Match::kWildcard:
      return !text.empty() && MatchesWildcard(term_->text, text, spent, work_max);
    case Term::Match::kFuzzy:
      return !text.empty() && text.size() + term_->edits >= word_.size() &&
             CompareFuzzy(text).matches;
    case Term::Match::kWhole:
      break;
  }
  return text == term_->text;
}

uint64_t Pattern::work() const {
  if (term_->match == Term::Match::kFuzzy) return 50 * uint64_t{term_->edits} + word_.size();
  return term_->match == Term::Match::kWildcard ? 30 + 2 * term_->text.size() : 12;
}

std::string_view Pattern::prefix() const {
  const std::string_view text = term_->text;
  if (term_->match == Term::Match::kWildcard) return text.substr(0, text.find_first_of("*?\\"));
  return term_->match == Term::Match::kPrefix ? text : "";
}

std::optional<std::string> Pattern::SkipFrom(std::string_view text) const {
  assert(term_->match == Term::Match::kFuzzy);
  const Comparison comparison = CompareFuzzy(text);
  std::string next(text.substr(0, comparison.dead_end.value_or(text.size())));
  if (!comparison.dead_end) return next + '\0';
  if (comparison.instead != nullptr) return next.append(comparison.instead->bytes);
  while (next.ends_with('\xff')) next.pop_back();
  if (next.empty()) return std::nullopt;
  next.back() = static_cast<char>(static_cast<uint8_t>(next.back()) + 1);
  return next;
}

}  // namespace server::queries
