#include "storage/keyspace/tiering/realms.h"

#include <algorithm>
#include <iterator>

namespace storage {

void Realms::Add(std::string_view prefix, Access access) {
  Access& present = prefixes_.try_emplace(std::string(prefix), access).first->second;
  present = std::max(present, access);
}

// The last name that does not sort after `rest` shares the most with it. Each round shortens
// `rest`.
std::optional<std::string_view> Realms::Of(std::string_view key) const {
  std::string_view realm;
  for (std::string_view rest = key;;) {
    const auto after = prefixes_.upper_bound(rest);
    if (after == prefixes_.begin()) return realm;
    const auto& [prefix, access] = *std::prev(after);
    if (!rest.starts_with(prefix)) {
      rest = {rest.begin(), std::ranges::mismatch(rest, prefix).in1};
      continue;
    }
    if (access == Access::kPartial) return std::nullopt;
    if (prefix.empty()) return realm;
    if (realm.empty()) realm = key.substr(0, prefix.size());
    rest = key.substr(0, prefix.size() - 1);
  }
}

}  // namespace storage
