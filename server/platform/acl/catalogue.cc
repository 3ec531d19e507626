#include "server/platform/acl/catalogue.h"

#include <algorithm>
#include <cassert>

#include "base/ascii.h"

namespace server::acl {

Catalogue::Catalogue(std::vector<CommandEntry> commands, std::vector<std::string_view> categories)
    : commands_(std::move(commands)), categories_(std::move(categories)) {
  assert(categories_.size() <= 32);  // The bits of CommandEntry::categories.
  assert(commands_.size() <= kCommandsMax);
  for (size_t id = 0; id < commands_.size(); ++id) {
    by_name_.emplace(commands_[id].name, static_cast<CommandId>(id));
    for (const Command* row : commands_[id].rows) by_row_.emplace(row, id);
    if (!commands_[id].container) continue;
    assert(*commands_[id].container < id);
    commands_[*commands_[id].container].subcommands.push_back(static_cast<CommandId>(id));
  }
}

std::optional<CommandId> Catalogue::Find(std::string_view name) const {
  const auto found = by_name_.find(base::ToLower(name));
  if (found == by_name_.end()) return std::nullopt;
  return found->second;
}

CommandId Catalogue::IdOf(const Command& row) const {
  const auto found = by_row_.find(&row);
  assert(found != by_row_.end());
  return found->second;
}

std::optional<uint32_t> Catalogue::CategoryBit(std::string_view name) const {
  const auto found = std::ranges::find(categories_, base::ToLower(name));
  if (found == categories_.end()) return std::nullopt;
  return uint32_t{1} << (found - categories_.begin());
}

CommandBits Catalogue::InCategory(std::string_view name) const {
  CommandBits in;
  const uint32_t bit = CategoryBit(name).value_or(0);
  for (size_t id = 0; id < commands_.size(); ++id) {
    if ((commands_[id].categories & bit) == 0) continue;
    in.set(id);
    for (const CommandId subcommand : commands_[id].subcommands) in.set(subcommand);
  }
  return in;
}

}  // namespace server::acl
