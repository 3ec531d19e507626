// The indexes of one set of definitions, parsed once for all replicas of a shard.
#pragma once

#include <bitset>
#include <memory>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "server/families/search/catalog.h"

namespace server::search {

struct ParsedIndex {
  IndexDefinition definition;
  SchemaPtr schema;
};
using ParsedIndexPtr = std::shared_ptr<const ParsedIndex>;

class ParsedCatalog {
 public:
  // It shares the unchanged indexes with `previous`, which may be null.
  ParsedCatalog(DefinitionsPtr definitions, const ParsedCatalog* previous);

  const DefinitionsPtr& definitions() const { return definitions_; }
  // Sorted by name, and without those that this version cannot read.
  const std::vector<ParsedIndexPtr>& indexes() const { return indexes_; }
  std::optional<size_t> PositionOf(const IndexDefinition& definition) const;

  bool Covers(std::string_view key) const { return LongestPrefix(key) != kNone; }
  // Visits the position of an index once for each of its prefixes that the key has.
  void ForEachCovering(std::string_view key, base::FunctionRef<void(size_t position)> visit) const;

 private:
  static constexpr size_t kNone = SIZE_MAX;

  struct Prefix {
    std::string_view text;
    size_t parent;  // The longest other prefix with which it starts.
    std::vector<size_t> positions;
  };

  size_t Ascend(size_t prefix, std::string_view key) const;
  size_t LongestPrefix(std::string_view key) const;

  const DefinitionsPtr definitions_;
  std::vector<ParsedIndexPtr> indexes_;
  std::vector<Prefix> prefixes_;  // Sorted and distinct.
  std::bitset<256> first_bytes_;  // Of the keys that may be covered.
};
using ParsedCatalogPtr = std::shared_ptr<const ParsedCatalog>;

}  // namespace server::search
