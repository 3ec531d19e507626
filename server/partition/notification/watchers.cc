#include "server/partition/notification/watchers.h"

#include <algorithm>
#include <iterator>

namespace server {

namespace {

bool Gone(const std::shared_ptr<WatchState>& watcher) {
  return watcher->abandoned.load() || watcher->dirty.load();
}

}  // namespace

std::string WatchersByKey::NameOf(int database, std::string_view key) {
  std::string name = {static_cast<char>(database), static_cast<char>(database >> 8)};
  name.append(key);
  return name;
}

void WatchersByKey::MarkDirty(const Watchers& watchers) {
  for (const auto& watcher : watchers) watcher->dirty.store(true, std::memory_order_release);
}

void WatchersByKey::Add(int database, std::string_view key, std::shared_ptr<WatchState> watcher) {
  Watchers& watchers = watchers_[NameOf(database, key)];
  // Drop abandoned watches whenever the key is watched again, so that its list does not keep
  // growing.
  std::erase_if(watchers, Gone);
  if (std::find(watchers.begin(), watchers.end(), watcher) == watchers.end()) {
    watchers.push_back(std::move(watcher));
  }
  if (watchers_.size() >= 2 * swept_size_ + 64) Sweep();
}

void WatchersByKey::Sweep() {
  for (auto entry = watchers_.begin(); entry != watchers_.end();) {
    std::erase_if(entry->second, Gone);
    entry = entry->second.empty() ? watchers_.erase(entry) : std::next(entry);
  }
  swept_size_ = watchers_.size();
}

void WatchersByKey::KeyChanged(int database, std::string_view key) {
  const auto found = watchers_.find(NameOf(database, key));
  if (found == watchers_.end()) return;
  MarkDirty(found->second);
  watchers_.erase(found);
}

void WatchersByKey::DatabaseCleared(int database,
                                    const std::function<bool(std::string_view key)>& exists) {
  const std::string prefix = NameOf(database, {});
  std::erase_if(watchers_, [&prefix, &exists](const auto& entry) {
    if (!entry.first.starts_with(prefix)) return false;
    if (!exists(std::string_view(entry.first).substr(prefix.size()))) return false;
    MarkDirty(entry.second);
    return true;
  });
}

void WatchersByKey::AllChanged() {
  for (const auto& [name, watchers] : watchers_) MarkDirty(watchers);
  watchers_.clear();
}

void WatchersByKey::ChangedIf(const std::function<bool(std::string_view key)>& has_changed) {
  std::erase_if(watchers_, [&has_changed](const auto& entry) {
    if (!has_changed(std::string_view(entry.first).substr(kDatabaseBytes))) return false;
    MarkDirty(entry.second);
    return true;
  });
}

void WatchersByKey::ForEach(
    const std::function<void(int database, std::string_view key, const WatchState&)>& visit) const {
  for (const auto& [name, watchers] : watchers_) {
    const int database = static_cast<uint8_t>(name[0]) | static_cast<uint8_t>(name[1]) << 8;
    for (const auto& watcher : watchers) {
      if (!Gone(watcher)) visit(database, std::string_view(name).substr(kDatabaseBytes), *watcher);
    }
  }
}

}  // namespace server
