// What session commands ask of the node's users (ACL, AUTH, HELLO), on the thread of the session's
// shard.
#pragma once

#include <deque>
#include <functional>
#include <string>

#include "server/acl/denials.h"
#include "server/acl/users.h"

namespace server {

class UsersApi {
 public:
  virtual ~UsersApi() = default;

  // As this shard knows them.
  virtual const acl::UsersPtr& all() const = 0;

  // `edit` gets a copy of the newest, and returns an error or nothing. In a cluster all nodes get
  // what comes of it, and it may run again when another node was faster. `answer` gets the error;
  // without one, the next command on this shard sees the change.
  using Edit = std::function<std::string(acl::Users& users)>;
  using Answer = std::function<void(std::string error)>;
  virtual void Change(Edit edit, Answer answer) = 0;

  // ACL LOAD and SAVE: of `aclfile`.
  virtual void Load(Answer answer) = 0;
  virtual void Save(Answer answer) = 0;

  // ACL LOG.
  virtual void Note(acl::Denial denial) = 0;
  virtual void Denials(std::function<void(const std::deque<acl::Denial>& all)> answer) = 0;
  virtual void ForgetDenials() = 0;
};

}  // namespace server
