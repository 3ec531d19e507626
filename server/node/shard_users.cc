#include "server/node/shard_users.h"

#include <utility>

namespace server {

void ShardUsers::Change(Edit edit, Answer answer) {
  home_.Run([this, edit = std::move(edit), reply = home_.ReplyTo(std::move(answer))] {
    users_.Change(edit, reply);
  });
}

void ShardUsers::Load(Answer answer) {
  home_.Run([this, reply = home_.ReplyTo(std::move(answer))] { users_.Load(reply); });
}

void ShardUsers::Save(Answer answer) {
  home_.Call([this] { return users_.Save(); }, std::move(answer));
}

void ShardUsers::Note(acl::Denial denial) {
  home_.Run([this, denial = std::move(denial)] { users_.AddDenial(denial); });
}

void ShardUsers::Denials(std::function<void(const std::deque<acl::Denial>& all)> answer) {
  home_.Call([this] { return users_.denials().all(); }, std::move(answer));
}

void ShardUsers::ForgetDenials() {
  home_.Run([this] { users_.denials().Clear(); });
}

}  // namespace server
