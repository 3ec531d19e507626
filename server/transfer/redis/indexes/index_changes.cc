#include "server/transfer/redis/indexes/index_changes.h"

#include <algorithm>
#include <map>
#include <set>

#include "server/transfer/redis/indexes/source_indexes.h"

namespace server {
namespace {

using IndexWords = std::span<const std::string>;

std::map<std::string, IndexWords> ByName(const DefiningCommands& commands, std::string_view kind) {
  std::map<std::string, IndexWords> found;
  for (const IndexWords command : commands) {
    if (command[0] == kind) found[command[1]] = command;
  }
  return found;
}

bool KeepsOrAddsFields(IndexWords before, IndexWords after) {
  if (after.size() < before.size() || !std::ranges::equal(before, after.first(before.size())))
    return false;
  return after.size() == before.size() || AreWholeFields(after.subspan(before.size()));
}

}  // namespace

DefiningCommands IndexChanges(const DefiningCommands& before, const DefiningCommands& after) {
  DefiningCommands changes;
  const auto add = [&](std::vector<std::string> head, IndexWords rest) {
    head.insert(head.end(), rest.begin(), rest.end());
    changes.push_back(std::move(head));
  };
  const auto aliases = ByName(after, "FT.ALIASADD");
  for (const auto& [name, command] : ByName(before, "FT.ALIASADD")) {
    if (!aliases.contains(name)) changes.push_back({"FT._ALIASDELIFX", name});
  }

  auto indexes = ByName(after, "FT.CREATE");
  std::map<std::string, size_t> kept;  // With the number of their old words.
  for (const auto& [name, command] : ByName(before, "FT.CREATE")) {
    if (KeepsOrAddsFields(command, indexes[name])) {
      kept[name] = command.size();
    } else {
      changes.push_back({"FT._DROPINDEXIFX", name, "_FORCEKEEPDOCS"});
    }
  }

  const std::set<std::vector<std::string>> known(before.begin(), before.end());
  for (const std::vector<std::string>& command : after) {
    const IndexWords words = command;
    const bool is_alias = command[0] == "FT.ALIASADD";
    const auto old = kept.find(command[is_alias ? 2 : 1]);
    if (old != kept.end() && known.contains(command)) continue;
    if (command[0] != "FT.CREATE") {
      add({is_alias ? "FT.ALIASUPDATE" : command[0]}, words.subspan(1));
    } else if (old == kept.end()) {
      add({"FT._CREATEIFNX"}, words.subspan(1));
    } else {
      add({"FT._ALTERIFNX", command[1], "SCHEMA", "ADD"}, words.subspan(old->second));
    }
  }
  return changes;
}

}  // namespace server
