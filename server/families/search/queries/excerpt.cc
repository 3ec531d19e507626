#include "server/families/search/queries/excerpt.h"

#include <algorithm>
#include <span>
#include <vector>

#include "server/families/search/queries/arguments.h"
#include "server/families/search/queries/limits.h"
#include "server/families/search/queries/query_memory.h"
#include "server/families/search/queries/scanner.h"
#include "server/families/search/queries/words.h"

namespace server::queries {
namespace {

struct WordInText {
  uint32_t begin;
  uint32_t end;
  bool is_found;
};

// A run of words.
struct Fragment {
  size_t begin;
  size_t end;
  size_t found = 0;
};

// Each fragment has its matches in the middle. Those with the most matches stay, in their order.
std::vector<Fragment> BestFragments(std::span<const WordInText> words, const Summary& summary) {
  const size_t length = std::max<size_t>(summary.words, 1);
  std::vector<Fragment> all;
  for (size_t first = 0; first < words.size(); ++first) {
    if (!words[first].is_found) continue;
    size_t last = first;
    size_t found = 0;
    for (size_t i = first; i < std::min(first + length, words.size()); ++i) {
      if (!words[i].is_found) continue;
      last = i;
      ++found;
    }
    const size_t spare = length - (last - first + 1);
    const size_t after = std::min((spare + 1) / 2, words.size() - last - 1);
    const size_t begin =
        first - std::min(spare - after, first - (all.empty() ? 0 : all.back().end));
    all.push_back({begin, std::min(begin + length, words.size()), found});
    first = all.back().end - 1;
  }
  std::ranges::sort(all, [](const Fragment& a, const Fragment& b) {
    return a.found != b.found ? a.found > b.found : a.begin < b.begin;
  });
  all.resize(std::min<size_t>(all.size(), summary.fragments));
  std::ranges::sort(all, {}, &Fragment::begin);
  return all;
}

// `in_one_line` turns each run of white space between the words into one space.
void AppendWords(std::string_view text, std::span<const WordInText> words,
                 const Highlight* highlight, bool in_one_line, std::string& out) {
  for (size_t i = 0; i < words.size(); ++i) {
    const WordInText& word = words[i];
    for (size_t at = i == 0 ? word.begin : words[i - 1].end; at < word.begin; ++at) {
      if (!in_one_line || !IsBlank(text[at])) {
        out += text[at];
      } else if (!IsBlank(text[at - 1])) {
        out += ' ';
      }
    }
    const bool marks = word.is_found && highlight != nullptr;
    if (marks) out += highlight->open;
    out += text.substr(word.begin, word.end - word.begin);
    if (marks) out += highlight->close;
  }
}

}  // namespace

Result<std::string> Excerpt(std::string_view text, const std::set<std::string_view>& found,
                            const Highlight* highlight, const Summary* summary,
                            base::FunctionRef<bool(size_t bytes)> may_allocate) {
  if (!may_allocate((sizeof(WordInText) + sizeof(Fragment)) * text.size() / 2)) return NoMemory();
  std::vector<WordInText> words;
  size_t matches = 0;
  LocateWords(text, [&](std::string_view word, size_t begin, size_t end) {
    words.push_back(
        {static_cast<uint32_t>(begin), static_cast<uint32_t>(end), found.contains(word)});
    matches += words.back().is_found ? 1 : 0;
  });
  if (words.empty()) return std::string(text);
  size_t added = 0;
  if (highlight != nullptr) added += matches * (highlight->open.size() + highlight->close.size());
  if (summary != nullptr)
    added += std::min<size_t>(matches, summary->fragments) * summary->separator.size();
  if (added > kExcerptBytesMax)
    return std::unexpected(TooMany("bytes of tags and separators in a field", kExcerptBytesMax));
  if (!may_allocate(2 * (text.size() + added))) return NoMemory();

  std::string out;
  if (summary == nullptr) {
    out = text.substr(0, words.front().begin);
    AppendWords(text, words, highlight, /*in_one_line=*/false, out);
    out += text.substr(words.back().end);
  } else if (matches == 0) {
    const size_t count = size_t{summary->fragments} * summary->words;
    if (count >= words.size()) return std::string(text);
    AppendWords(text, std::span(words).first(count), nullptr, /*in_one_line=*/true, out);
  } else {
    for (const Fragment& each : BestFragments(words, *summary)) {
      AppendWords(text, std::span(words).subspan(each.begin, each.end - each.begin), highlight,
                  /*in_one_line=*/true, out);
      out += summary->separator;
    }
  }
  return out;
}

}  // namespace server::queries
