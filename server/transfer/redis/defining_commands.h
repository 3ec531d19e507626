// The families' definitions, such as search indexes, as RDB files carry them.
#pragma once

#include <span>
#include <string>

#include "server/api/definition_set.h"
#include "server/call/family.h"

namespace server {

// In an order in which they can run. See Family::export_definitions.
DefiningCommands ExportDefinitions(const DefinitionSet& all, bool for_replica = false);

// Applies an untrusted command, which replaces the definition of that name. Returns an error text
// that names the definition, or an empty string. After an error, that name may be undefined.
std::string ImportDefinition(std::span<const std::string> command, DefinitionSet& all);

}  // namespace server
