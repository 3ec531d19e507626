#include "server/families/search/parsed_catalog.h"

#include <algorithm>
#include <utility>

namespace server::search {

ParsedCatalog::ParsedCatalog(DefinitionsPtr definitions, const ParsedCatalog* previous)
    : definitions_(std::move(definitions)) {
  for (const std::string& entry : definitions_->NamesWith(kIndexPrefix)) {
    const Definition& found = *definitions_->Find(entry);
    IndexDefinition definition{entry.substr(kIndexPrefix.size()), found.revision, found.bytes};
    if (const auto known = previous != nullptr ? previous->PositionOf(definition) : std::nullopt) {
      indexes_.push_back(previous->indexes_[*known]);
    } else if (const queries::Result<SchemaPtr> schema = SchemaOf(found.bytes)) {
      indexes_.push_back(
          std::make_shared<ParsedIndex>(ParsedIndex{std::move(definition), *schema}));
    }
  }
  std::map<std::string_view, std::vector<size_t>> sorted;
  for (size_t i = 0; i < indexes_.size(); ++i) {
    for (const std::string& prefix : indexes_[i]->schema->prefixes) sorted[prefix].push_back(i);
  }
  for (auto& [text, positions] : sorted) {
    text.empty() ? first_bytes_.set() : first_bytes_.set(static_cast<uint8_t>(text[0]));
    const size_t parent = prefixes_.empty() ? kNone : Ascend(prefixes_.size() - 1, text);
    prefixes_.push_back({text, parent, std::move(positions)});
  }
}

std::optional<size_t> ParsedCatalog::PositionOf(const IndexDefinition& definition) const {
  const auto found = std::ranges::partition_point(indexes_, [&](const ParsedIndexPtr& index) {
    return index->definition.name < definition.name;
  });
  if (found == indexes_.end() || (*found)->definition != definition) return std::nullopt;
  return static_cast<size_t>(found - indexes_.begin());
}

size_t ParsedCatalog::Ascend(size_t prefix, std::string_view key) const {
  while (prefix != kNone && !key.starts_with(prefixes_[prefix].text))
    prefix = prefixes_[prefix].parent;
  return prefix;
}

// Each prefix of the key is also a prefix of the last entry that does not follow the key.
size_t ParsedCatalog::LongestPrefix(std::string_view key) const {
  if (!key.empty() && !first_bytes_[static_cast<uint8_t>(key[0])]) return kNone;
  const auto next = std::ranges::upper_bound(prefixes_, key, {}, &Prefix::text);
  if (next == prefixes_.begin()) return kNone;
  return Ascend(static_cast<size_t>(next - prefixes_.begin()) - 1, key);
}

void ParsedCatalog::ForEachCovering(std::string_view key,
                                    base::FunctionRef<void(size_t position)> visit) const {
  for (size_t prefix = LongestPrefix(key); prefix != kNone; prefix = prefixes_[prefix].parent) {
    for (const size_t position : prefixes_[prefix].positions) visit(position);
  }
}

}  // namespace server::search
