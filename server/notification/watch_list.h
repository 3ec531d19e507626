// Maps the keys of a partition to the connections that WATCH them.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "server/call/watch_state.h"

namespace server {

class WatchList {
 public:
  bool empty() const { return watchers_.empty(); }
  void Add(int database, std::string_view key, std::shared_ptr<WatchState> watcher);
  void KeyChanged(int database, std::string_view key);
  // Call it before a database is cleared. Only keys for which `exists` is true count as changed.
  void DatabaseCleared(int database, const std::function<bool(std::string_view key)>& exists);
  void AllChanged();

 private:
  using Watchers = std::vector<std::shared_ptr<WatchState>>;
  static std::string NameOf(int database, std::string_view key);
  static void MarkDirty(const Watchers& watchers);
  void Sweep();  // Removes abandoned watches.

  std::unordered_map<std::string, Watchers> watchers_;
  size_t swept_size_ = 0;
};

}  // namespace server
