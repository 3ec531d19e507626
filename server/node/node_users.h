// The node's users and the ACL log.
//
// Users from the configuration (`user`, `aclfile`, `requirepass`) are local to this node. On a
// single server, ACL SETUSER changes them. In a cluster it writes the definition "acl/<name>",
// which overrides the configuration of every node. An empty definition deletes the user.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/api/definition_set.h"
#include "server/api/node_apis.h"
#include "server/node/configured_users.h"
#include "server/platform/acl/denials.h"
#include "server/platform/acl/users.h"
#include "server/platform/config/settings.h"

namespace server {

class NodeUsers {
 public:
  using IsMember = std::function<bool(std::string_view node)>;
  struct Events {
    // Sends the users to all shards. After ACL LOAD, `reloaded` makes all but the default user log
    // in again.
    std::function<void(acl::UsersPtr users, bool reloaded)> publish;
    // Null on a single server.
    std::function<void(DefinitionEdit edit, std::function<void(std::string error)> done)>
        change_definitions;
  };

  explicit NodeUsers(Events events);

  // Reads the configured users. Returns an error, or an empty string.
  std::string Start(const Settings& settings);
  void OnSettings(const Settings& before, const Settings& now);
  void OnDefinitions(const DefinitionsPtr& all);
  // Makes all nodes accept this node's requirepass (shared_passwords.h), even if the default user
  // has a definition. Call it on every tick. It does nothing while its inputs stay the same.
  void SharePassword(const std::string& node, uint64_t registry_revision,
                     const IsMember& is_member);
  // Turns the configured users into definitions, once for each cluster, so that nodes that join
  // have them. Call it on every tick of a former single server.
  void ShareConfigured();
  // See configured_users.h. Call it on every tick.
  void ShareEdits(const std::string& node, const IsMember& is_member);

  const acl::UsersPtr& all() const { return all_; }
  void Change(const UsersApi::Edit& edit, UsersApi::Answer answer,
              const std::vector<DefinitionChange>& besides = {});
  void Load(UsersApi::Answer answer);
  std::string Save();
  // Returns the "user" lines for CONFIG REWRITE. The default user is omitted if `requirepass`
  // describes it completely.
  std::vector<std::vector<std::string>> Lines(const std::string& requirepass) const;
  void AddDenial(const acl::Denial& denial) { denials_.Add(denial, denials_max_); }
  acl::Denials& denials() { return denials_; }

 private:
  void Publish(bool reloaded = false);
  acl::Users Joined(const DefinitionSet& definitions) const;
  bool ExtendsJoined(const DefinitionSet& definitions) const;
  void NoteRemoved(const acl::Users& before, const acl::Users& now);
  bool EditWithRemoved(acl::Users& users, const UsersApi::Edit& edit) const;

  const Events events_;
  std::string file_;
  std::optional<ConfiguredUsers> unshared_users_;  // From the start until ShareEdits is done.
  std::string node_;
  std::string password_;  // requirepass
  bool is_one_redis_ = false;
  bool sharing_ = false;  // A change of the definitions is in progress.
  // The registry revision at which SharePassword found nothing to do. Any other input resets it.
  std::optional<uint64_t> shared_at_revision_;
  acl::UsersPtr own_;  // The configured users. On a single server, it includes later changes.
  DefinitionsPtr definitions_;
  acl::UsersPtr all_;
  acl::UsersPtr joined_own_;  // `all_` was made of these two.
  DefinitionsPtr joined_definitions_;
  acl::Denials denials_;
  size_t denials_max_ = 0;
  struct Password {
    std::string user;
    std::string hash;
  };
  std::deque<Password> removed_;  // Recently removed passwords, oldest first.
};

}  // namespace server
