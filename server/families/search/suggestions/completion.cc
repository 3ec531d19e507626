#include "server/families/search/suggestions/completion.h"

#include <algorithm>
#include <cmath>
#include <string>

namespace server::suggestions {
namespace {

constexpr float kExactScore = 0x1p31F;
constexpr double kEditFactor = 0.1353352832366127;  // e^-2

size_t CharacterEnd(std::string_view text, size_t at) {
  do {
    ++at;
  } while (at < text.size() && !BeginsCharacter(text[at]));
  return at;
}

// Returns sorted prefixes whose entries begin within one edit of `typed`. They view the dictionary.
// Only the characters that follow in some entry are tried.
std::vector<std::string_view> PrefixesNear(const Dictionary& dictionary, std::string_view typed) {
  std::vector<std::string_view> prefixes;
  const auto add = [&](std::string_view head, std::string_view tail) {
    const std::string prefix = std::string(head).append(tail);
    const auto found = dictionary.First([&](const Entry& each) { return each.folded < prefix; });
    if (found && found->folded.starts_with(prefix))
      prefixes.push_back(found->folded.substr(0, prefix.size()));
  };
  for (size_t at = 0; at < typed.size(); at = CharacterEnd(typed, at)) {
    const std::string_view head = typed.substr(0, at);
    const std::string_view tail = typed.substr(CharacterEnd(typed, at));
    add(head, tail);
    if (tail.empty()) break;  // That prefix covers all other edits of the last character.
    auto next = dictionary.First([&](const Entry& each) { return each.folded <= head; });
    while (next && next->folded.starts_with(head)) {
      const std::string_view longer = next->folded.substr(0, CharacterEnd(next->folded, at));
      add(longer, tail);
      add(longer, typed.substr(at));
      next = dictionary.First(
          [&](const Entry& each) { return each.folded.substr(0, longer.size()) <= longer; });
    }
  }
  std::ranges::sort(prefixes);
  return prefixes;
}

bool RanksHigher(const Entry& a, const Entry& b) {
  return a.score != b.score ? a.score > b.score : a.order() < b.order();
}

float Discount(double score, size_t characters, size_t typed) {
  const size_t difference = std::max(characters, typed) - std::min(characters, typed);
  return static_cast<float>(score / std::sqrt(static_cast<double>(1 + difference)));
}

}  // namespace

std::vector<Entry> Complete(const Dictionary& dictionary, const Request& request) {
  const size_t typed = CountCharacters(request.prefix);
  std::vector<Entry> best;  // A heap with the worst in front.
  // Entries come in their order, so a later one loses a tie.
  const auto may_improve = [&](const Dictionary::Bounds& bounds) {
    return best.size() < request.count || bounds.characters_min <= typed ||
           Discount(std::max(bounds.score_max, 0.0F), bounds.characters_min, typed) > best[0].score;
  };
  const auto offer = [&](Entry entry) {
    const double factor = entry.folded.starts_with(request.prefix) ? 1 : kEditFactor;
    entry.score = entry.folded == request.prefix
                      ? kExactScore
                      : Discount(factor * entry.score, CountCharacters(entry.folded), typed);
    if (best.size() == request.count) {
      if (!RanksHigher(entry, best[0])) return;
      std::ranges::pop_heap(best, RanksHigher);
      best.pop_back();
    }
    best.push_back(entry);
    std::ranges::push_heap(best, RanksHigher);
  };
  const std::vector<std::string_view> prefixes = request.is_fuzzy && !request.prefix.empty()
                                                     ? PrefixesNear(dictionary, request.prefix)
                                                     : std::vector{request.prefix};
  std::optional<std::string_view> scanned;
  for (const std::string_view prefix : prefixes) {
    if (scanned && prefix.starts_with(*scanned)) continue;
    dictionary.Scan(scanned.emplace(prefix), may_improve, offer);
  }
  std::ranges::sort_heap(best, RanksHigher);
  return best;
}

}  // namespace server::suggestions
