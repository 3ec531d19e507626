#include "server/psync/library_edit.h"

#include <utility>
#include <vector>

#include "resp/split_args.h"
#include "server/commands/functions.h"

namespace server {

void EditLibraries(Services& services, std::function<std::string(LibraryCodes&)> edit,
                   std::function<void(std::string error)> done) {
  const auto to_changes =
      [&services, edit = std::move(edit)](const DefinitionSet& definitions) -> DefinitionChanges {
    const std::string prefix(commands::kFunctionDefinitions);
    LibraryCodes before;
    for (const auto& [name, definition] : definitions.all) {
      if (name.starts_with(prefix)) before[name.substr(prefix.size())] = definition.bytes;
    }
    LibraryCodes after = before;
    if (std::string error = edit(after); !error.empty()) return tl::unexpected(std::move(error));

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
  services.config.ChangeDefinitions(to_changes, std::move(done));
}

}  // namespace server
