// An ACL user: enabled or not, with passwords and permissions. Immutable once it is in a shared
// Users.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/platform/acl/selector.h"

namespace server::acl {

class User {
 public:
  // A new user is disabled and has no permissions, as with ACL SETUSER.
  User(std::string name, CataloguePtr commands, bool all_channels);

  const std::string& name() const { return name_; }
  bool enabled() const { return enabled_; }
  bool no_password() const { return no_password_; }
  const Catalogue& commands() const { return *commands_; }

  // Applies a rule of ACL SETUSER. Returns the error, or an empty string. An error changes nothing.
  std::string_view Apply(std::string_view rule);

  // The running time reveals nothing about the passwords.
  bool Accepts(std::string_view password) const;

  bool allows_all() const;  // Every command, key and channel: there is nothing to check.
  bool all_keys() const { return selectors_.front().all_keys() && selectors_.size() == 1; }
  Verdict Check(const Attempt& attempt) const;
  bool AllowsChannel(std::string_view channel, bool is_pattern) const;
  // Whether one selector allows both `attempt` and `access` to every key.
  bool AllowsWithAllKeys(const Attempt& attempt, uint8_t access) const;
  // Whether its patterns let it write some keys, and not read all.
  bool IsTenant() const;

  std::string Text() const;  // Rules that recreate the user: "on nopass ~* &* +@all".
  std::vector<std::string_view> Flags() const;  // "on", "nopass" ...
  std::vector<std::string> PasswordHashes() const;
  bool HasPasswordHash(std::string_view hash) const { return passwords_.Contains(hash); }
  // The first is the root selector.
  const std::vector<Selector>& selectors() const { return selectors_; }

 private:
  std::string_view AddSelector(std::string_view rule);
  std::string_view ChangePassword(std::string_view rule);
  void Reset();

  std::string name_;
  CataloguePtr commands_;
  bool all_channels_;  // The default for new selectors.
  bool enabled_ = false;
  bool no_password_ = false;
  bool sanitizes_ = true;  // Only shown: payloads are always checked.
  RuleSet passwords_;
  std::vector<Selector> selectors_;
};
using UserPtr = std::shared_ptr<const User>;

}  // namespace server::acl
