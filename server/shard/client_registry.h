// Where the clients of all shards are, by their ids. Any thread; nothing on a command's way asks,
// but for CLIENT TRACKING ... REDIRECT.
#pragma once

#include <mutex>
#include <optional>
#include <unordered_map>

#include "server/call/client_address.h"

namespace server {

class ClientPlaces {
 public:
  void Add(uint64_t client, const ClientAddress& place) {
    const std::lock_guard lock(mutex_);
    places_.emplace(client, place);
  }
  void Remove(uint64_t client) {
    const std::lock_guard lock(mutex_);
    places_.erase(client);
  }
  std::optional<ClientAddress> Find(uint64_t client) const {
    const std::lock_guard lock(mutex_);
    const auto found = places_.find(client);
    return found == places_.end() ? std::nullopt : std::optional(found->second);
  }

 private:
  mutable std::mutex mutex_;
  std::unordered_map<uint64_t, ClientAddress> places_;
};

}  // namespace server
