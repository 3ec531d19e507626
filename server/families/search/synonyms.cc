#include "server/families/search/synonyms.h"

#include <algorithm>
#include <set>

#include "base/field_codec.h"
#include "base/parse_number.h"
#include "server/families/search/queries/arguments.h"
#include "server/families/search/queries/limits.h"
#include "server/families/search/queries/words.h"

namespace server::search {
namespace {

constexpr std::string_view kSynonymsOption = "SYNONYMS";
constexpr size_t kGroupHeadWords = 3;

}  // namespace

std::vector<SynonymGroup> TakeSynonyms(queries::Words& definition) {
  std::vector<SynonymGroup> groups;
  while (definition.size() > kGroupHeadWords && definition[0] == kSynonymsOption) {
    const size_t count = base::ParseNumber<size_t>(definition[2]).value_or(SIZE_MAX);
    if (count > definition.size() - kGroupHeadWords) break;
    groups.push_back({definition[1], definition.subspan(kGroupHeadWords, count)});
    definition = definition.subspan(kGroupHeadWords + count);
  }
  return groups;
}

// It does not parse the schema, because a file may add thousands of groups in a row.
queries::Result<std::string> WithSynonyms(std::string_view definition, std::string_view group,
                                          std::span<const std::string> words) {
  const auto old = base::DecodeFields<std::vector<std::string_view>>(definition);
  if (!old) return std::unexpected<std::string>("ERR The definition of the index is malformed");
  std::set<std::string> members;
  for (const std::string& word : words) {
    const size_t size = members.insert(queries::FoldCase(word)).first->size();
    if (size == 0 || std::max(size, group.size()) > queries::kSynonymBytesMax)
      return std::unexpected(std::string(queries::kBadSynonym));
  }
  queries::Words rest = *old;
  size_t others = 0;
  size_t begin = 0;  // Of the group, among the old words.
  size_t end = 0;
  for (const SynonymGroup& each : TakeSynonyms(rest)) {
    if (each.name < group) begin += kGroupHeadWords + each.words.size();
    if (each.name <= group) end += kGroupHeadWords + each.words.size();
    if (each.name == group) {
      for (const std::string_view word : each.words) members.emplace(word);
    } else {
      others += each.words.size();
    }
  }
  if (others + members.size() > queries::kSynonymsMax)
    return std::unexpected(queries::TooMany("synonyms", queries::kSynonymsMax));

  const std::string count = std::to_string(members.size());
  std::vector<std::string_view> all(old->data(), old->data() + begin);
  all.insert(all.end(), {kSynonymsOption, group, count});
  all.insert(all.end(), members.begin(), members.end());
  all.insert(all.end(), old->data() + end, old->data() + old->size());
  return base::EncodeFields(all);
}

}  // namespace server::search
