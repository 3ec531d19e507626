#include "server/transfer/psync/definition_edits.h"

#include <utility>
#include <vector>

#include "resp/split_args.h"
#include "server/commands/functions.h"
#include "server/transfer/redis/defining_commands.h"

namespace server {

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
          return tl::unexpected(std::move(error));

        std::vector<DefinitionChange> changes;
        for (const auto& [name, code] : before) {
          if (!after.contains(name)) changes.push_back({prefix + name, std::nullopt});
        }
        for (const auto& [name, code] : after) {
          if (before[name] == code) continue;
          const auto library =
              services.scripts.engine().functions().Read(code, scripting::kStoredLoadingMax);
          if (!library) {
            std::string error = "function library " + name + " cannot be used here: ";
            resp::AppendQuoted(library.error(), error);
            return tl::unexpected(error + "; remove it in Redis with FUNCTION DELETE");
          }
          changes.push_back({prefix + name, code});
        }
        return changes;
      };
}

DefinitionEdit EditForLoad(Services& services, const RedisData& data) {
  const auto replace = [loaded = data.libraries](LibraryCodes& libraries) {
    libraries = loaded;
    return std::string();
  };
  return [edit_libraries = LibraryEdit(services, replace),
          imported = data.definitions](const DefinitionSet& before) -> DefinitionChanges {
    DefinitionChanges changes = edit_libraries(before);
    if (!changes) return changes;
    DefinitionSet after = before;
    for (const std::vector<std::string>& command : imported) {
      if (std::string error = ImportDefinition(command, after); !error.empty())
        return tl::unexpected(std::move(error));
    }
    for (const auto& [name, definition] : before.all) {
      if (after.Find(name) == nullptr) changes->push_back({name, std::nullopt});
    }
    for (const auto& [name, definition] : after.all) {
      const Definition* old = before.Find(name);
      if (old == nullptr || old->bytes != definition.bytes)
        changes->push_back({name, definition.bytes});
    }
    return changes;
  };
}

}  // namespace server
