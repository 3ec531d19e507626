// One user: whether he may log in, with which passwords, and what he may do then. Immutable once it
// is in a Users that is shared.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/acl/selector.h"

namespace server::acl {

class User {
 public:
  // As ACL SETUSER makes a new one: off, and may do nothing.
  User(std::string name, CataloguePtr commands, bool all_channels);

  const std::string& name() const { return name_; }
  bool enabled() const { return enabled_; }
  bool no_password() const { return no_password_; }
  const Catalogue& commands() const { return *commands_; }

  // A rule of ACL SETUSER. Returns why it is refused, or nothing; then nothing has changed.
  std::string_view Apply(std::string_view rule);

  // Takes a time that tells nothing of the passwords.
  bool Accepts(std::string_view password) const;

  bool allows_all() const;  // Every command, key and channel: there is nothing to check.
  bool all_keys() const { return selectors_.front().all_keys() && selectors_.size() == 1; }
  Verdict Check(const Attempt& attempt) const;
  bool AllowsChannel(std::string_view channel, bool is_pattern) const;
  // Also with keys that `attempt` does not name.
  bool AllowsWithAllKeys(const Attempt& attempt, uint8_t access) const;

  std::string Text() const;  // "on nopass ~* &* +@all": rules that make the same one.
  std::vector<std::string_view> Flags() const;                              // "on", "nopass" ...
  const std::vector<std::string>& passwords() const { return passwords_; }  // Hashes.
  // The first is the user's own.
  const std::vector<Selector>& selectors() const { return selectors_; }

 private:
  std::string_view AddSelector(std::string_view rule);
  std::string_view ChangePassword(std::string_view rule);
  void Reset();

  std::string name_;
  CataloguePtr commands_;
  bool all_channels_;  // Of each new selector.
  bool enabled_ = false;
  bool no_password_ = false;
  // Accepted, kept and shown as in Redis; RESTORE checks every payload here.
  enum class Sanitize { kUnset, kYes, kSkip } sanitize_ = Sanitize::kUnset;
  std::vector<std::string> passwords_;
  std::vector<Selector> selectors_;
};
using UserPtr = std::shared_ptr<const User>;

}  // namespace server::acl
