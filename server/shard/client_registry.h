// The clients of all shards: their number, ids and addresses. It is thread-safe, and ordinary
// commands do not use it.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <unordered_map>

#include "server/call/client_address.h"

namespace server {

class ClientRegistry {
 public:
  // Applies maxclients. Call Add after it has returned true.
  bool Admit() {
    if (count_.fetch_add(1) < count_max_.load()) return true;
    --count_;
    return false;
  }
  // Returns the new client's id.
  uint64_t Add(const ClientAddress& address) {
    const std::lock_guard lock(mutex_);
    addresses_.emplace(++last_id_, address);
    return last_id_;
  }
  void Remove(uint64_t client) {
    const std::lock_guard lock(mutex_);
    addresses_.erase(client);
    --count_;
  }
  std::optional<ClientAddress> Find(uint64_t client) const {
    const std::lock_guard lock(mutex_);
    const auto found = addresses_.find(client);
    return found == addresses_.end() ? std::nullopt : std::optional(found->second);
  }

  int64_t count() const { return count_.load(); }
  int64_t count_max() const { return count_max_.load(); }
  void set_count_max(int64_t count) { count_max_ = count; }

 private:
  std::atomic<int64_t> count_ = 0;
  std::atomic<int64_t> count_max_ = 0;
  mutable std::mutex mutex_;
  uint64_t last_id_ = 0;
  std::unordered_map<uint64_t, ClientAddress> addresses_;
};

}  // namespace server
