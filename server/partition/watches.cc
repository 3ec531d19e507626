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

std::vector<WatchToken> Watches::ListOwned(const discovery::SlotSet& slots) const {
  constexpr size_t kBytesMax = 1 << 20;
  std::vector<WatchToken> watches;
  size_t bytes = 0;
  list_.ForEach([&](int database, std::string_view key, const WatchState& state) {
    if (!remote_.IsOwned(state.token) || !slots.ContainsKey(key)) return;
    bytes += key.size() + sizeof(WatchToken);
    if (bytes <= kBytesMax) watches.push_back({database, std::string(key), state.token});
  });
  return watches;
}

void Watches::Adopt(const discovery::SlotSet& slots, const std::vector<WatchToken>& watches) {
  list_.ChangedIf([&slots](std::string_view key) { return slots.ContainsKey(key); });
  for (const WatchToken& watch : watches) {
    auto state = std::make_shared<WatchState>();
    state->token = watch.token;
    list_.Add(watch.database, watch.key, state);
    remote_.Adopt(std::move(state));
  }
}

}  // namespace server
