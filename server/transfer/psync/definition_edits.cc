#include "server/transfer/psync/definition_edits.h"

#include <functional>
#include <utility>
#include <vector>

#include "resp/split_args.h"
#include "server/commands/functions.h"
#include "server/transfer/redis/defining_commands.h"

namespace server {
namespace {

// `edit` returns an error text, or an empty string.
DefinitionEdit LibraryEdit(Services& services, std::function<std::string(LibraryCodes&)> edit) {
  return
      [&services, edit = std::move(edit)](const DefinitionSet& definitions) -> DefinitionChanges {
        const std::string prefix(commands::kFunctionDefinitions);
        LibraryCodes before;
        for (const auto& [name, definition] : definitions.all) {
          if (name.starts_with(prefix)) before[name.substr(prefix.size())] = definition.bytes;
        }
        LibraryCodes after = before;
        if (std::string error = edit(after); !error.empty())
          return std::unexpected(std::move(error));

        std::vector<DefinitionChange> changes;
        for (const auto& [name, code] : before) {
          if (!after.contains(name)) changes.push_back({prefix + name, std::nullopt});
        }
        for (const auto& [name, code] : after) {
          if (before[name] == code) continue;
          const auto library = services.scripts.engine().functions().Read(
              code, scripting::kStoredLoadingMax, base::kUnlimitedMemory);
          if (!library) {
            std::string error = "function library " + name + " cannot be used here: ";
            resp::AppendQuoted(library.error(), error);
            return std::unexpected(error + "; remove it in Redis with FUNCTION DELETE");
          }
          changes.push_back({prefix + name, code});
        }
        return changes;
      };
}

void AddDifferences(const DefinitionSet& before, const DefinitionSet& after,
                    std::vector<DefinitionChange>& changes) {
  for (const auto& [name, definition] : before.all) {
    if (after.Find(name) == nullptr) changes.push_back({name, std::nullopt});
  }
  for (const auto& [name, definition] : after.all) {
    const Definition* old = before.Find(name);
    if (old == nullptr || old->bytes != definition.bytes)
      changes.push_back({name, definition.bytes});
  }
}

}  // namespace

DefinitionEdit EditForLoad(Services& services, const RedisData& data) {
  const auto replace = [loaded = data.libraries](LibraryCodes& libraries) {
    libraries = loaded;
    return std::string();
  };
  return [edit_libraries = LibraryEdit(services, replace),
          imported = data.indexes.Commands()](const DefinitionSet& before) -> DefinitionChanges {
    DefinitionChanges changes = edit_libraries(before);
    if (!changes) return changes;
    DefinitionSet after = before;
    for (const std::vector<std::string>& command : imported) {
      if (std::string error = ImportDefinition(command, after); !error.empty())
        return std::unexpected(std::move(error));
    }
    AddDifferences(before, after, *changes);
    return changes;
  };
}

DefinitionEdit EditForStream(Services& services, const std::shared_ptr<StreamDefinitions>& unit) {
  const auto apply = [unit](LibraryCodes& libraries) {
    for (const std::vector<std::string>& command : unit->functions) {
      const std::vector<std::string_view> args(command.begin(), command.end());
      if (std::string error = ApplyFunctionCommand(args, libraries); !error.empty()) return error;
    }
    return std::string();
  };
  return [edit_libraries = LibraryEdit(services, apply), unit](const DefinitionSet& before) {
    DefinitionChanges changes = edit_libraries(before);
    if (!changes || unit->indexes.empty()) return changes;
    SourceIndexes after(before, /*for_replica=*/true);
    for (const std::vector<std::string>& command : unit->indexes) after.Apply(command);
    unit->warnings.clear();
    after.AddWarnings(unit->warnings);
    AddDifferences(before, after.all(), *changes);
    return changes;
  };
}

}  // namespace server
