// Runs the ACL commands of one shard on the home shard.
#pragma once

#include <functional>

#include "server/commands/api/users_api.h"
#include "server/node/home_caller.h"
#include "server/node/node_users.h"

namespace server {

class ShardUsers final : public UsersApi {
 public:
  ShardUsers(const HomeCaller& home, NodeUsers& users) : home_(home), users_(users) {}

  void Change(Edit edit, Answer answer) override;
  void Load(Answer answer) override;
  void Save(Answer answer) override;
  void Note(acl::Denial denial) override;
  void Denials(std::function<void(const std::deque<acl::Denial>& all)> answer) override;
  void ForgetDenials() override;

 private:
  const HomeCaller& home_;
  NodeUsers& users_;
};

}  // namespace server
