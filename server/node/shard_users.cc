#include "server/node/shard_users.h"

#include "server/node/node.h"
#include "server/node/node_users.h"
#include "server/shard/shard.h"

namespace server {

ShardUsers::ShardUsers(Shard& shard) : shard_(shard), all_(shard.node().users().all()) {}

// Runs on the home shard; the answer comes behind what has changed.
void ShardUsers::Ask(std::function<void(NodeUsers& users, Answer answer)> ask, Answer answer) {
  Node& node = shard_.node();
  node.OnShard(node.shard(0),
               [this, &node, ask = std::move(ask), answer = std::move(answer)](Shard&) {
                 ask(node.users(), [this, &node, answer](const std::string& error) {
                   node.OnShard(shard_, [answer, error](Shard&) { answer(error); });
                 });
               });
}

void ShardUsers::Change(Edit edit, Answer answer) {
  Ask([edit = std::move(edit)](NodeUsers& users,
                               Answer done) { users.Change(edit, std::move(done)); },
      std::move(answer));
}

void ShardUsers::Load(Answer answer) {
  Ask([](NodeUsers& users, Answer done) { users.Load(std::move(done)); }, std::move(answer));
}

void ShardUsers::Save(Answer answer) {
  Ask([](NodeUsers& users, const Answer& done) { done(users.Save()); }, std::move(answer));
}

void ShardUsers::Note(acl::Denial denial) {
  Node& node = shard_.node();
  node.OnShard(node.shard(0), [&node, denial = std::move(denial)](Shard& home) {
    node.users().denials().Add(denial, static_cast<size_t>(home.settings().acllog_max_len));
  });
}

void ShardUsers::Denials(std::function<void(const std::deque<acl::Denial>& all)> answer) {
  auto found = std::make_shared<std::deque<acl::Denial>>();
  Ask(
      [found](NodeUsers& users, const Answer& done) {
        *found = users.denials().all();
        done("");
      },
      [found, answer = std::move(answer)](const std::string&) { answer(*found); });
}

void ShardUsers::ForgetDenials() {
  Node& node = shard_.node();
  node.OnShard(node.shard(0), [&node](Shard&) { node.users().denials().Clear(); });
}

void Shard::SetUsers(std::shared_ptr<const acl::Users> users, bool anew) {
  const acl::UsersPtr before = users_->all();
  static_cast<ShardUsers&>(*users_).Set(users);
  connections_.ForEach([&](Connection& connection) { connection.OnUsers(*before, *users, anew); });
}

}  // namespace server
