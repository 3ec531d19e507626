// The synonyms of an index are the first options of its definition, so they change and end with it:
//   SYNONYMS <group> <count> <word>...
// Groups and words are sorted. Clients and files see them only as FT.SYNUPDATE commands.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/families/search/queries/schema.h"

namespace server::search {

struct SynonymGroup {
  std::string_view name;
  queries::Words words;
};

// Removes the groups from the front of a definition's words.
std::vector<SynonymGroup> TakeSynonyms(queries::Words& definition);

// Returns the bytes of the definition with these words added to the group.
queries::Result<std::string> WithSynonyms(std::string_view definition, std::string_view group,
                                          std::span<const std::string> words);

}  // namespace server::search
