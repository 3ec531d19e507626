// The families' definitions, such as search indexes, as RDB files carry them.
#pragma once

#include <span>
#include <string>

#include "server/call/family.h"
#include "server/commands/definition_set.h"

namespace server {

DefiningCommands ExportDefinitions(const DefinitionSet& all);  // In an order in which they can run.

// Applies an untrusted command, which replaces the definition of that name. Returns an error text
// that names the definition, or an empty string. Discard `all` after an error.
std::string ImportDefinition(std::span<const std::string> command, DefinitionSet& all);

}  // namespace server
