#include "server/shard/tiering/tenant_realms.h"

#include <string_view>

namespace server {
namespace {

void AddPattern(std::string_view pattern, uint8_t access, storage::Realms& realms) {
  using enum storage::Realms::Access;
  if ((access & acl::kWrites) == 0) return;
  const std::string_view prefix = pattern.substr(0, pattern.find_first_of("*?[\\"));
  const bool reads_all = (access & acl::kReads) != 0 && pattern.substr(prefix.size()) == "*";
  realms.Add(prefix, reads_all ? kWhole : kPartial);
}

}  // namespace

storage::Realms RealmsOf(const acl::Users& users) {
  storage::Realms realms;
  for (const auto& [name, user] : users.all()) {
    if (!user->IsTenant()) continue;
    for (const acl::Selector& selector : user->selectors()) {
      for (const auto& [pattern, rule] : selector.key_patterns().by_text())
        AddPattern(pattern, rule.flags, realms);
    }
  }
  return realms;
}

}  // namespace server
