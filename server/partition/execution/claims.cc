#include "server/partition/execution/claims.h"

#include <algorithm>

#include "discovery/slots.h"

namespace server {
namespace {

constexpr auto kAnyOwner = [](uint64_t) { return true; };

}  // namespace

bool Claims::Owners::AnyConflict(bool writes, Test test) const {
  return std::ranges::any_of(writers, test) || (writes && std::ranges::any_of(readers, test));
}

void Claims::Add(uint64_t owner, const Claim& claim) {
  owners_.of(claim).insert(owner);
  if (claim.all) of_all_.of(claim).insert(owner);
  for (const std::string& key : claim.keys) by_key_[key].of(claim).insert(owner);
}

void Claims::Remove(uint64_t owner, const Claim& claim) {
  owners_.of(claim).erase(owner);
  of_all_.of(claim).erase(owner);
  for (const std::string& key : claim.keys) {
    const auto found = by_key_.find(key);
    if (found == by_key_.end()) continue;  // The claim names it twice.
    found->second.of(claim).erase(owner);
    if (found->second.empty()) by_key_.erase(found);
  }
}

bool Claims::AnyConflict(const Claim& claim, Test test) const {
  if (claim.all) return owners_.AnyConflict(claim.writes, test);
  if (claim.keys.empty() || empty()) return false;
  if (of_all_.AnyConflict(claim.writes, test)) return true;
  return std::ranges::any_of(claim.keys, [&](const std::string& key) {
    const auto found = by_key_.find(key);
    return found != by_key_.end() && found->second.AnyConflict(claim.writes, test);
  });
}

bool Claims::Conflicts(const Claim& claim) const { return AnyConflict(claim, kAnyOwner); }

bool Claims::Conflicts(std::string_view key, bool writes) const {
  if (empty()) return false;
  const auto found = by_key_.find(key);
  return of_all_.AnyConflict(writes, kAnyOwner) ||
         (found != by_key_.end() && found->second.AnyConflict(writes, kAnyOwner));
}

}  // namespace server
