// ACL LOAD turns the users of a node's file into definitions, which override every file. An edit
// that this node finds at a later start must still count, or a revoked user could log in.
//
//   definition aclfile   the id of the node that has loaded last, then a line for each user:
//                        the SHA-256 of the definition that came from the file, and the name
#pragma once

#include <string>
#include <vector>

#include "server/api/definition_set.h"
#include "server/platform/acl/users.h"

namespace server {

DefinitionChange RecordOfLoad(const std::string& node, const acl::Users& file);

// Applies the file to the recorded users that no command has changed since.
std::vector<DefinitionChange> FollowUserFile(const DefinitionSet& present, const std::string& node,
                                             const acl::Users& file);

}  // namespace server
