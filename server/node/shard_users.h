// One shard's view of the users: an immutable set that the home shard exchanges.
#pragma once

#include "server/commands/api/users_api.h"

namespace server {

class Node;
class NodeUsers;
class Shard;

class ShardUsers final : public UsersApi {
 public:
  ShardUsers(Node& node, Shard& shard) : node_(node), shard_(shard) {}

  void Change(Edit edit, Answer answer) override;
  void Load(Answer answer) override;
  void Save(Answer answer) override;
  void Note(acl::Denial denial) override;
  void Denials(std::function<void(const std::deque<acl::Denial>& all)> answer) override;
  void ForgetDenials() override;

 private:
  void Ask(std::function<void(NodeUsers& users, Answer answer)> ask, Answer answer);

  Node& node_;
  Shard& shard_;
};

}  // namespace server
