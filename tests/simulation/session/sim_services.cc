#include "tests/simulation/session/sim_services.h"

#include "server/commands/acl_catalogue.h"

namespace sim {
namespace {

// These two take longer to build than a short run takes.
const server::Config& DefaultConfig() {
  static const server::Config kConfig = server::Config::Load({}).value();
  return kConfig;
}

server::acl::UsersPtr DefaultUsers() {
  static const auto kUsers = std::make_shared<server::acl::Users>(server::MakeCatalogue(), false);
  return kUsers;
}

}  // namespace

SimServices::SimServices(Events events)
    : events_(std::move(events)), config_(DefaultConfig()), users_(DefaultUsers()) {}

void SimServices::Complete(size_t index) {
  const std::function<void()> request = std::move(pending_[index]);
  pending_.erase(pending_.begin() + static_cast<ptrdiff_t>(index));
  request();
}

void SimServices::ConfigSet(Pairs pairs, bool /*whole_cluster*/, Done done) {
  Later([this, pairs, done] {
    std::vector<std::string_view> words;
    for (const auto& [name, value] : pairs) words.insert(words.end(), {name, value});
    const server::Config::SetResult result = config_.Set(words);
    if (result) events_.on_settings(config_.settings());
    done(result ? "+OK\r\n" : "-ERR CONFIG SET failed\r\n");
  });
}

void SimServices::Change(Edit edit, Done done) {
  Later([this, edit, done] {
    auto users = std::make_shared<server::acl::Users>(*users_);
    const std::string error = edit(*users);
    if (error.empty()) events_.on_users(users_ = users);
    done(error);
  });
}

}  // namespace sim
