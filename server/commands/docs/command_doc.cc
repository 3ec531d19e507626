#include "server/commands/docs/command_doc.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "server/call/family.h"

namespace server::commands {

std::span<const KeyDoc> CommandDoc::key_specs() const {
  return {keys, std::ranges::find(keys, std::string_view(), &KeyDoc::flags)};
}

const CommandDoc& DocOf(std::string_view name) {
  for (const auto family : {KeyDocs(), CollectionDocs(), SortedSetDocs(), ServerDocs()}) {
    const auto found = std::ranges::find(family, name, &CommandDoc::name);
    if (found != family.end()) return *found;
  }
  for (const Family* family : AllFamilies()) {
    const auto found = std::ranges::find(family->docs(), name, &CommandDoc::name);
    if (found != family->docs().end()) return *found;
  }
  std::fprintf(stderr, "command %.*s has no entry in server/commands/docs\n",
               static_cast<int>(name.size()), name.data());
  std::abort();
}

std::vector<std::string_view> SplitDocList(std::string_view list, std::string_view separator) {
  std::vector<std::string_view> items;
  while (!list.empty()) {
    items.push_back(list.substr(0, list.find(separator)));
    list.remove_prefix(std::min(list.size(), items.back().size() + separator.size()));
  }
  return items;
}

}  // namespace server::commands
