#include "server/partition/notification/key_waits.h"

#include <utility>

namespace server {

void KeyWaits::Add(uint64_t waiter, int database, std::span<const std::string> keys) {
  for (const std::string& key : keys) {
    std::vector<uint64_t>& waiters = waiters_[{database, key}];
    // A command may name a key twice.
    if (waiters.empty() || waiters.back() != waiter) waiters.push_back(waiter);
  }
}

void KeyWaits::Remove(uint64_t waiter, int database, std::span<const std::string> keys) {
  for (const std::string& key : keys) {
    const auto found = waiters_.find({database, key});
    if (found == waiters_.end()) continue;
    std::erase(found->second, waiter);
    if (found->second.empty()) waiters_.erase(found);
  }
}

std::vector<uint64_t> KeyWaits::On(const Key& key) const {
  const auto found = waiters_.find(key);
  return found == waiters_.end() ? std::vector<uint64_t>() : found->second;
}

void KeyWaits::KeyChanged(int database, std::string_view key) {
  Key changed{database, std::string(key)};
  if (!waiters_.contains(changed)) return;
  if (changed_.insert(changed).second) changes_.push_back(std::move(changed));
}

void KeyWaits::DatabaseChanged(int database, base::FunctionRef<bool(std::string_view key)> holds) {
  for (const auto& [key, waiters] : waiters_) {
    if (key.database == database && holds(key.name)) KeyChanged(database, key.name);
  }
}

std::vector<KeyWaits::Key> KeyWaits::TakeChanged() {
  changed_.clear();
  return std::exchange(changes_, {});
}

}  // namespace server
