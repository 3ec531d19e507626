// The node's users and the ACL log.
//
// A single server reads its users from the configuration (`user`, `aclfile`, `requirepass`), and
// ACL SETUSER changes them in memory. In a cluster, each user is the definition "acl/<name>", which
// commands and configurations (file_statements.h) replace. An empty definition deletes the user.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "server/api/definition_set.h"
#include "server/api/node_apis.h"
#include "server/node/configured_users.h"
#include "server/platform/acl/denials.h"
#include "server/platform/acl/users.h"
#include "server/platform/config/setting_table.h"
#include "server/platform/config/settings.h"

namespace server {

class NodeUsers {
 public:
  struct Events {
    // Sends the users to all shards. After ACL LOAD, `reloaded` makes all but the default user log
    // in again.
    std::function<void(acl::UsersPtr users, bool reloaded)> publish;
    // Null on a single server.
    std::function<void(DefinitionEdit edit, std::function<void(std::string error)> done)>
        change_definitions;
    // Tells the cluster that a command has written or loaded the ACL file. Null on a single server.
    std::function<void(std::function<void(std::string error)> done)> record_file = nullptr;
  };

  explicit NodeUsers(Events events);

  // Reads the configured users. Returns an error, or an empty string.
  std::string Start(const Settings& settings);
  void OnSettings(const Settings& before, const Settings& now);
  void OnDefinitions(const DefinitionsPtr& all);
  void LogOutdatedEntries() const;  // Call it once the cluster's users are known.

  // What the configuration says about users. `configured` comes from Config::Configured.
  FileEntries Entries(const SettingValues& configured) const;
  acl::Users Plain() const;  // The users without any statement.

  const acl::UsersPtr& all() const { return all_; }
  void Change(const UsersApi::Edit& edit, UsersApi::Answer answer);
  // Runs `edit` on the users of a cluster, and returns the definitions that it changes.
  DefinitionChanges Edited(const DefinitionSet& present, const UsersApi::Edit& edit) const;
  void Load(UsersApi::Answer answer);
  void Save(const UsersApi::Answer& answer);
  // Returns the "user" lines for CONFIG REWRITE. The default user is omitted if `requirepass`
  // describes it completely.
  std::vector<std::vector<std::string>> Lines(const std::string& requirepass) const;
  void AddDenial(const acl::Denial& denial) { denials_.Add(denial, denials_max_); }
  acl::Denials& denials() { return denials_; }

 private:
  bool in_cluster() const { return events_.change_definitions != nullptr; }
  void Publish(bool reloaded = false);
  acl::Users Joined(const DefinitionSet& definitions) const;
  bool ExtendsJoined(const DefinitionSet& definitions) const;
  void NoteRemoved(const acl::Users& before, const acl::Users& now);
  bool EditWithRemoved(acl::Users& users, const UsersApi::Edit& edit) const;

  const Events events_;
  UserFile file_;  // As it was last read or written.
  // The users of a single server. In a cluster, the definitions are applied to these.
  acl::UsersPtr own_;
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
