// A new `requirepass` reaches the nodes of a cluster one after the other, when they restart. Until
// the last one has it, each node accepts the passwords of all: clients do not know which node has
// which.
//
//   document password/<node id>   SHA-256 of that node's requirepass; none without one
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/commands/document_set.h"

namespace server {

inline constexpr std::string_view kPasswordDocuments = "password/";

std::set<std::string> SharedPasswords(const DocumentSet& documents);  // Hashes.

// What makes the documents say that `node` has the password with this hash (empty: none), and
// nothing of nodes that are no members any more. No documents: they say so already.
struct PasswordChange {
  std::vector<DocumentChange> documents;
  std::vector<std::string> added;    // Hashes that no node had,
  std::vector<std::string> retired;  // and that none has any more. Both empty for the first node.
};
PasswordChange ChangeSharedPassword(const DocumentSet& present, std::string_view node,
                                    std::string_view hash,
                                    const std::function<bool(std::string_view node)>& is_member);

}  // namespace server
