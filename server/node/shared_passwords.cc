#include "server/node/shared_passwords.h"

#include <algorithm>
#include <iterator>
#include <map>

namespace server {
namespace {

using HashesByNode = std::map<std::string, std::string, std::less<>>;

HashesByNode HashesIn(const DefinitionSet& definitions) {
  HashesByNode hashes;
  for (auto at = definitions.all.lower_bound(kPasswordDefinitions); at != definitions.all.end();
       ++at) {
    if (!at->first.starts_with(kPasswordDefinitions)) break;
    hashes.emplace(at->first.substr(kPasswordDefinitions.size()), at->second.bytes);
  }
  return hashes;
}

std::set<std::string> ValuesOf(const HashesByNode& hashes) {
  std::set<std::string> values;
  for (const auto& [node, hash] : hashes) values.insert(hash);
  return values;
}

std::vector<std::string> Without(const std::set<std::string>& all,
                                 const std::set<std::string>& others) {
  std::vector<std::string> rest;
  std::ranges::set_difference(all, others, std::back_inserter(rest));
  return rest;
}

}  // namespace

std::set<std::string> SharedPasswords(const DefinitionSet& definitions) {
  return ValuesOf(HashesIn(definitions));
}

PasswordChange ChangeSharedPassword(const DefinitionSet& present, std::string_view node,
                                    std::string_view hash,
                                    const std::function<bool(std::string_view node)>& is_member) {
  const HashesByNode before = HashesIn(present);
  HashesByNode after;
  if (!hash.empty()) after.emplace(node, hash);
  for (const auto& [other, its_hash] : before) {
    if (other != node && is_member(other)) after.emplace(other, its_hash);
  }
  PasswordChange change;
  const auto name = [](const std::string& id) { return std::string(kPasswordDefinitions) + id; };
  for (const auto& [other, its_hash] : before) {
    if (!after.contains(other)) change.definitions.push_back({name(other), std::nullopt});
  }
  const auto known = before.find(node);
  if (!hash.empty() && (known == before.end() || known->second != hash)) {
    change.definitions.push_back({name(std::string(node)), std::string(hash)});
  }
  if (before.empty()) return change;
  change.added = Without(ValuesOf(after), ValuesOf(before));
  change.retired = Without(ValuesOf(before), ValuesOf(after));
  return change;
}

}  // namespace server
