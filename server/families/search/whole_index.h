// Operations on a whole index, which commands share with the expiry of TEMPORARY indexes.
#pragma once

#include <functional>
#include <string>

#include "server/families/search/gathering.h"

namespace server::search {

// Libraries compare the whole text.
inline constexpr std::string_view kUnknownIndex = "Unknown Index name";

using Answer = std::function<void(std::string reply)>;

void ChangeCatalog(Services& services, DefinitionEdit edit, Answer answer);
// Deletes the index and its aliases. It fails if the name has another definition by then.
void DropDefinition(Services& services, IndexDefinition index, const AliasUse& alias,
                    Answer answer);
// Deletes the index's keys first, as far as the caller may write them with this command.
void DropWithKeys(Services& services, const IndexDefinition& index, const AliasUse& alias,
                  const Caller& caller, Answer answer, std::string_view command = "ft.dropindex");

// Gathers Task::kDescribe. `finish` gets the sum over all partitions, and the count of keys.
Gathering DescriptionOf(IndexDefinition index,
                        std::function<std::string(const IndexStatus&, uint64_t count)> finish);

}  // namespace server::search
