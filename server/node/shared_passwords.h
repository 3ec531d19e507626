// A new `requirepass` reaches the nodes of a cluster one after the other, when they restart. Until
// the last one has it, each node accepts the passwords of all: clients do not know which node has
// which.
//
//   definition password/<node id>   SHA-256 of that node's requirepass; absent if it has none
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/api/definition_set.h"

namespace server {

inline constexpr std::string_view kPasswordDefinitions = "password/";

std::set<std::string> SharedPasswords(const DefinitionSet& definitions);  // Hashes.

// The change that records the password hash of `node` (empty for none) and removes the hashes of
// former members. `definitions` is empty if nothing has to change.
struct PasswordChange {
  std::vector<DefinitionChange> definitions;
  std::vector<std::string> added;    // Hashes that no node had before. Empty for the first node.
  std::vector<std::string> retired;  // Hashes that no node has any more.
};
PasswordChange ChangeSharedPassword(const DefinitionSet& present, std::string_view node,
                                    std::string_view hash,
                                    const std::function<bool(std::string_view node)>& is_member);

}  // namespace server
