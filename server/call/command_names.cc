#include "server/call/command_names.h"

#include "base/ascii.h"
#include "server/call/command.h"

namespace server {

std::string CommandNames::Rename(std::string_view from, std::string_view to) {
  const Command* const row = FindWithInternal(from);
  // The same directive may come twice, for example from a file and the command line.
  const Command* const own = FindCommand(from);
  if (row == nullptr && own != nullptr && (to.empty() || FindWithInternal(to) == own)) return {};
  if (row == nullptr) return "No such command in rename-command";
  renamed_[base::ToLower(from)] = nullptr;
  if (to.empty()) return {};
  if (FindWithInternal(to) != nullptr) return "Target command name already exists";
  renamed_[base::ToLower(to)] = row;
  return {};
}

const Command* CommandNames::Resolve(std::span<const std::string_view> args) const {
  return SubcommandOf(Find(args[0]), args);
}

const Command* CommandNames::ResolveReplicated(std::span<std::string_view> args) const {
  if (const Command* row = renamed_.empty() ? nullptr : FindRenamed(args[0])) args[0] = row->name;
  const Command* row = CommandOf(args);
  return row != nullptr && IsInternal(*row) ? nullptr : row;
}

std::string_view CommandNames::NewNameOf(std::string_view original) const {
  for (const auto& [name, row] : renamed_) {
    if (row != nullptr && base::EqualsIgnoreCase(row->name, original)) return name;
  }
  return {};
}

const Command* CommandNames::FindRenamed(std::string_view name) const {
  const auto found = renamed_.find(base::ToLower(name));
  return found == renamed_.end() ? FindCommand(name) : found->second;
}

}  // namespace server
