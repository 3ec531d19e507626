#include "server/partition/notification/key_waits.h"

#include <utility>

namespace server {

void KeyWaits::Add(uint64_t waiter, int database, std::span<const std::string> keys,
                   bool wakes_on_deletion) {
  for (const std::string& key : keys) {
    Waiters& waiters = waiters_[{database, key}];
    waiters.all.insert(waiters.all.end(), waiter);
    if (wakes_on_deletion) waiters.waking_on_deletion.insert(waiter);
  }
}

void KeyWaits::Remove(uint64_t waiter, int database, std::span<const std::string> keys) {
  for (const std::string& key : keys) {
    const auto found = waiters_.find({database, key});
    if (found == waiters_.end()) continue;
    found->second.all.erase(waiter);
    found->second.waking_on_deletion.erase(waiter);
    if (found->second.all.empty()) waiters_.erase(found);
  }
}

std::optional<uint64_t> KeyWaits::Next(const Key& key, uint64_t waiter, bool is_absent) const {
  const auto found = waiters_.find(key);
  if (found == waiters_.end()) return std::nullopt;
  const std::set<uint64_t>& waiters =
      is_absent ? found->second.waking_on_deletion : found->second.all;
  const auto next = waiters.upper_bound(waiter);
  return next == waiters.end() ? std::nullopt : std::optional(*next);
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
