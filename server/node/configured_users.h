// Reads users from a node's configuration, and from the cluster's definitions.
#pragma once

#include <string>
#include <string_view>
#include <tl/expected.hpp>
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
  // A cluster applies `requirepass` whenever the file leaves the default user without a password.
  bool in_cluster = false;
};

tl::expected<acl::Users, std::string> UsersIn(const UserFile& file, acl::CataloguePtr commands);
// `users` are those in `file`. A line for the default user hides `requirepass`.
FileEntries EntriesIn(const UserFile& file, const acl::Users& users);

// Another version may have written the rules. Unknown rules are logged and skipped, so a command
// that this version lacks is neither allowed nor denied.
acl::User StoredUser(const std::string& name, std::string_view rules, const acl::Users& among);

}  // namespace server
