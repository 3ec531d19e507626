#include "server/transfer/redis/defining_commands.h"

#include <algorithm>
#include <iterator>

#include "server/transfer/redis/load_errors.h"

namespace server {

DefiningCommands ExportDefinitions(const DefinitionSet& all, bool for_replica) {
  DefiningCommands commands;
  for (const Family* family : AllFamilies()) {
    if (family->export_definitions != nullptr)
      std::ranges::move(family->export_definitions(all, for_replica), std::back_inserter(commands));
  }
  return commands;
}

std::string ImportDefinition(std::span<const std::string> command, DefinitionSet& all) {
  if (command.size() < 2) return "a definition has no name";
  const std::string subject = "the definition of " + QuotedExcerpt(command[1]);
  const Command* row = FindCommand(command[0]);
  const Family* family = row != nullptr ? FamilyOf(*row) : nullptr;
  if (family == nullptr || family->import_definition == nullptr)
    return subject + " is of the unknown kind " + QuotedExcerpt(command[0]);
  const std::string error = family->import_definition(command, all);
  return error.empty() ? "" : subject + " is refused with " + QuotedExcerpt(error);
}

}  // namespace server
