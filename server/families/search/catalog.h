// Indexes and their aliases among the cluster's definitions:
//   search/index/<name>   the arguments of FT.CREATE after the name, in the form of field_codec.h
//   search/alias/<name>   the name of an index
// The arguments of an index with synonyms have further words: see synonyms.h.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "server/api/definition_set.h"
#include "server/families/search/queries/schema.h"

namespace server {
struct SessionCall;
}

namespace server::search {

inline constexpr size_t kNameBytesMax = 1024;  // Of an index or alias.
inline constexpr std::string_view kIndexPrefix = "search/index/";
inline constexpr std::string_view kAliasPrefix = "search/alias/";

struct IndexDefinition {
  std::string name;
  uint64_t revision = 0;
  std::string bytes;

  bool operator==(const IndexDefinition&) const = default;
  static auto Fields(auto& self) { return std::tie(self.name, self.revision, self.bytes); }
};

// The alias by which a client has named an index. Its node may have missed a change of it.
struct AliasUse {
  std::string name = {};  // Empty: none.
  uint64_t revision = 0;  // Of all definitions that the node knew.

  static auto Fields(auto& self) { return std::tie(self.name, self.revision); }
};

inline std::string IndexEntry(std::string_view name) {
  return std::string(kIndexPrefix).append(name);
}
inline std::string AliasEntry(std::string_view name) {
  return std::string(kAliasPrefix).append(name);
}

// `name` may be an alias.
std::optional<IndexDefinition> FindIndex(const DefinitionSet& all, std::string_view name);
// The same on a client's node. As in Redis, only database 0 has indexes.
std::optional<IndexDefinition> FindIndex(const SessionCall& call, std::string_view name);
AliasUse AliasUseOf(const SessionCall& call, const IndexDefinition& index);  // For args[1].
uint32_t DefaultDialect(const SessionCall& call);
// The entries of the index with this name, and of its aliases.
std::vector<std::string> EntriesOf(const DefinitionSet& all, std::string_view name);
std::string NoSuchIndex(std::string_view name);  // The text of the error.

using SchemaPtr = std::shared_ptr<const queries::Schema>;
// It fails if the bytes are malformed, or need a newer version.
queries::Result<SchemaPtr> SchemaOf(std::string_view bytes);

}  // namespace server::search
