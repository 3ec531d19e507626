// Changes to the node's users, and the ACL log. services.h has the common rules.
#pragma once

#include <deque>
#include <functional>
#include <string>

#include "server/acl/denials.h"
#include "server/acl/users.h"

namespace server {

class UsersApi {
 public:
  using Edit = std::function<std::string(acl::Users& users)>;
  using Answer = std::function<void(std::string error)>;

  virtual ~UsersApi() = default;
  // `edit` changes a copy of the newest users, or returns an error. It runs again if another node
  // changed them first. After a successful `answer`, ShardState::users contains the change.
  virtual void Change(Edit edit, Answer answer) = 0;
  // ACL LOAD and ACL SAVE.
  virtual void Load(Answer answer) = 0;
  virtual void Save(Answer answer) = 0;

  // ACL LOG.
  virtual void Note(acl::Denial denial) = 0;
  virtual void Denials(std::function<void(const std::deque<acl::Denial>& all)> answer) = 0;
  virtual void ForgetDenials() = 0;
};

}  // namespace server
