#include "server/partition/watches.h"

#include <utility>

namespace server {

void Watches::Watch(int database, std::string_view key, std::shared_ptr<WatchState> watcher) {
  execution_.ExpireIfDue(database, key);
  list_.Add(database, key, std::move(watcher));
}

uint64_t Watches::WatchRemotely(int database, std::string_view key, bool owned) {
  auto state = std::make_shared<WatchState>();
  Watch(database, key, state);
  return remote_.Add(std::move(state), owned);
}

bool Watches::IsUnchanged(int database, std::string_view key, uint64_t token) {
  const bool has_expired = execution_.ExpireIfDue(database, key);
  return remote_.IsUnchanged(token) && !has_expired;
}

}  // namespace server
