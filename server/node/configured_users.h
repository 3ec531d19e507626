// Reads users from a node's configuration, and from the cluster's definitions.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "server/node/file_statements.h"
#include "server/platform/acl/users.h"

namespace server {

inline constexpr std::string_view kDefaultUserEntry = "acl/default";  // Also its definition.

struct UserFile {
  std::vector<std::vector<std::string>> lines;  // The `user` lines of the configuration.
  std::string path;                             // `aclfile`, or empty.
  std::string text;                             // What that file holds.
  std::string requirepass;
  bool all_channels = false;  // acl-pubsub-default
};

std::expected<acl::Users, std::string> UsersIn(const UserFile& file, acl::CataloguePtr commands);
// An entry's digest depends only on its own line.
FileEntries EntriesIn(const UserFile& file, const acl::CataloguePtr& commands);

// The default user that a file's `line` makes of the `stored` one. No file opens a cluster, because
// `nopass` often stands beside a `requirepass`: such a line keeps the stored passwords.
acl::User KeepClosed(acl::User line, const acl::User& stored);

// True only if `other` allows every login and every command that `user` does. It compares patterns
// by their text, so it may miss that one pattern covers another.
bool IsWithin(const acl::User& user, const acl::User& other);

// Another version may have written the rules. Unknown rules are logged and skipped, so a command
// that this version lacks is neither allowed nor denied.
acl::User StoredUser(const std::string& name, std::string_view rules, const acl::Users& among);

}  // namespace server
