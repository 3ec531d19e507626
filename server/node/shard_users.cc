#include "server/node/shard_users.h"

#include "server/node/node.h"
#include "server/node/node_users.h"
#include "server/shard/shard.h"

namespace server {

// Runs on the home shard; the answer comes behind what has changed.
void ShardUsers::Ask(std::function<void(NodeUsers& users, Answer answer)> ask, Answer answer) {
  Node& node = node_;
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
  Node& node = node_;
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
  Node& node = node_;
  node.OnShard(node.shard(0), [&node](Shard&) { node.users().denials().Clear(); });
}

}  // namespace server
