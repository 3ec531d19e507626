// A user that ACL has stored overrides every node's configuration. A later edit of a configuration
// must still count, or a revoked user could log in. Nodes cannot tell when it was edited, so each
// records its configured users, and compares them at its next start.
//
//   definition users/<node id>   a line for each user: its name, a digest of its rules, a digest of
//                                its rights, "on" and "nopass" if it has those, and the beginning
//                                of each password's hash
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "server/api/definition_set.h"
#include "server/platform/acl/users.h"

namespace server {

using ConfiguredUsers = acl::Users::ByName;

DefinitionChange RecordOfUsers(const std::string& node, const ConfiguredUsers& users);

struct UserEdits {
  std::vector<DefinitionChange> definitions;  // With the new record, and without former members'.
  std::vector<std::string> applied = {};      // Names of users.
  std::vector<std::string> overridden = {};
};

// An edited user replaces a stored one that no command has changed. Otherwise the command may be
// the later change, so the edit counts only as far as it removes or disables the user, revokes or
// replaces passwords, or changes rights that commands have left alone.
UserEdits FollowConfiguredUsers(const DefinitionSet& present, const std::string& node,
                                const ConfiguredUsers& users,
                                const std::function<bool(std::string_view node)>& is_member);

}  // namespace server
