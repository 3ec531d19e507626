// The node's users, on the home shard: where they come from, who hears of changes, ACL LOG.
//
// Those of the configuration (`user`, `aclfile`, `requirepass`) are this node's own. On a server on
// its own ACL SETUSER changes them. In a cluster it makes a document "acl/<name>" of the user,
// which all nodes have (documents.h), and which counts instead of what a node's configuration says;
// an empty one says that there is no such user.
#pragma once

#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "server/acl/denials.h"
#include "server/acl/users.h"
#include "server/commands/api/users_api.h"
#include "server/commands/document_set.h"
#include "server/config/settings.h"

namespace server {

class NodeUsers {
 public:
  struct Events {
    // To all shards. `anew`: who is not the default user has to log in again (ACL LOAD).
    std::function<void(acl::UsersPtr users, bool anew)> publish;
    // Null for a server on its own.
    std::function<void(DocumentEdit edit, std::function<void(std::string error)> done)>
        change_documents;
  };

  explicit NodeUsers(Events events);

  // What the configuration says. Returns why the server cannot start with it, or nothing.
  std::string Start(const Settings& settings);
  void OnSettings(const Settings& before, const Settings& now);
  void OnDocuments(const DocumentsPtr& all);
  // In a cluster, again and again: has all nodes accept this one's requirepass
  // (shared_passwords.h). Where ACL SETUSER has made the default user the cluster's, a password
  // that is new to it counts for that user as well.
  void SharePassword(const std::string& node,
                     const std::function<bool(std::string_view node)>& is_member);

  const acl::UsersPtr& all() const { return all_; }
  void Change(const UsersApi::Edit& edit, UsersApi::Answer answer);
  void Load(UsersApi::Answer answer);
  std::string Save() const;
  // As lines "user ..." of a configuration file, for CONFIG REWRITE. The default user is left out
  // if `requirepass` says all there is to say.
  std::vector<std::vector<std::string>> Lines(const std::string& requirepass) const;
  acl::Denials& denials() { return denials_; }

 private:
  void Publish(bool anew = false);
  acl::Users Joined(const DocumentSet& documents) const;
  void NoteRemoved(const acl::Users& before, const acl::Users& now);
  bool EditWithRemoved(acl::Users& users, const UsersApi::Edit& edit) const;

  const Events events_;
  std::string file_;
  std::string password_;  // requirepass
  bool sharing_ = false;  // A change of the documents is under way.
  acl::UsersPtr own_;     // Of the configuration; of a server on its own, as changed since.
  DocumentsPtr documents_;
  acl::UsersPtr all_;
  acl::Denials denials_;
  struct Password {
    std::string user;
    std::string hash;
  };
  std::deque<Password> removed_;  // The newest last.
};

}  // namespace server
