// All users, by name. To change them, modify a copy and share it. Both copies share the unchanged
// users.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/platform/acl/user.h"

namespace server::acl {

inline constexpr std::string_view kDefaultUser = "default";

// Joins selectors that span several arguments or words. `unmatched` is the index at which an
// unclosed selector begins, or -1.
struct JoinedRules {
  std::vector<std::string> rules;
  int unmatched = -1;
};
JoinedRules JoinSelectors(std::span<const std::string_view> words);

class Users {
 public:
  // Starts with only the default user, which has all permissions and no password.
  explicit Users(CataloguePtr commands, bool all_channels_by_default);

  using ByName = std::map<std::string, UserPtr, std::less<>>;
  ByName all() const;  // A copy.
  // Returns the users that `other` lacks or has in another version. It is fast for an edited copy.
  ByName Without(const Users& other) const;
  const UserPtr& default_user() const { return default_; }
  UserPtr Find(std::string_view name) const;  // Null if unknown.
  // Returns null unless the user is enabled and the password matches.
  UserPtr Authenticate(std::string_view name, std::string_view password) const;

  // ACL SETUSER. Applies all rules or none. Returns the error, or an empty string.
  std::string Set(std::string_view name, std::span<const std::string_view> rules);
  bool Delete(std::string_view name);
  // Applies `requirepass`. An empty string removes the password.
  void SetDefaultPassword(std::string_view password);
  void set_all_channels_by_default(bool all) { all_channels_by_default_ = all; }

  void Put(User user);  // Replaces any user of the same name.

  const CataloguePtr& commands() const { return commands_; }
  bool all_channels_by_default() const { return all_channels_by_default_; }

 private:
  static constexpr size_t kBuckets = 256;

  static size_t BucketOf(std::string_view name);
  ByName& CopyBucketOf(std::string_view name);

  CataloguePtr commands_;
  bool all_channels_by_default_;
  // By the hash of the name; null if empty. A change copies only its bucket.
  std::array<std::shared_ptr<const ByName>, kBuckets> buckets_;
  UserPtr default_;
};
using UsersPtr = std::shared_ptr<const Users>;

// Parses an ACL file, whose lines are "user <name> <rules>". `path` is for messages only. Returns
// the errors, or replaces `users` and returns an empty string.
std::string ReadUsers(std::string_view text, const std::string& path, Users& users);
std::string WriteUsers(const Users& users);

}  // namespace server::acl
