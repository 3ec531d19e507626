// The two indexes of the connections that WATCH keys of a partition. A change finds its watchers by
// key, and an EXEC from another node by token.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "server/call/watch_state.h"

namespace server {

class WatchersByKey {
 public:
  bool empty() const { return watchers_.empty(); }
  void Add(int database, std::string_view key, std::shared_ptr<WatchState> watcher);
  void KeyChanged(int database, std::string_view key);
  // Call it before a database is cleared. Only keys for which `exists` is true count as changed.
  void DatabaseCleared(int database, const std::function<bool(std::string_view key)>& exists);
  void AllChanged();
  void ChangedIf(const std::function<bool(std::string_view key)>& has_changed);
  void ForEach(const std::function<void(int database, std::string_view key, const WatchState&)>&
                   visit) const;

 private:
  using Watchers = std::vector<std::shared_ptr<WatchState>>;
  static constexpr size_t kDatabaseBytes = 2;  // A name is the database and then the key.
  static std::string NameOf(int database, std::string_view key);
  static void MarkDirty(const Watchers& watchers);
  void Sweep();  // Removes abandoned watches.

  std::unordered_map<std::string, Watchers> watchers_;
  size_t swept_size_ = 0;
};

// A token identifies a watch until EXEC or the client's node ends it.
//
// Nobody may ever end the watches of MIGRATE, or of a node whose link has broken. Only
// these are limited: the oldest are dropped, and their EXEC fails as it does after a failover.
class WatchersByToken {
 public:
  static constexpr size_t kUnownedMax = 20'000;

  // `seed` must be random, so that tokens of other nodes or incarnations do not match.
  explicit WatchersByToken(uint64_t seed) : last_(seed >> 2) {}

  // `owned` means that the caller promises to end the watch.
  uint64_t Add(std::shared_ptr<WatchState> state, bool owned) {
    if (owned_.size() >= sweep_at_) Sweep();
    state->token = ++last_;
    (owned ? owned_ : unowned_).emplace(last_, std::move(state));
    LimitUnowned();
    return last_;
  }
  // Continues a watch that another partition or leader has begun.
  void Adopt(std::shared_ptr<WatchState> state, bool owned = true) {
    if (owned_.size() >= sweep_at_) Sweep();
    const uint64_t token = state->token;
    End(token);
    (owned ? owned_ : unowned_).emplace(token, std::move(state));
    LimitUnowned();
  }
  bool IsOwned(uint64_t token) const { return owned_.contains(token); }
  // False for an unknown token.
  bool IsUnchanged(uint64_t token) const {
    const States& states = owned_.contains(token) ? owned_ : unowned_;
    const auto found = states.find(token);
    return found != states.end() && !found->second->dirty.load();
  }
  void End(uint64_t token) {
    auto entry = (owned_.contains(token) ? owned_ : unowned_).extract(token);
    if (entry) entry.mapped()->abandoned.store(true);
  }
  // A node may be gone, or its requests to end watches may be lost.
  void Disown() {
    unowned_.merge(owned_);
    LimitUnowned();
  }
  size_t size() const { return owned_.size() + unowned_.size(); }

 private:
  using States = std::map<uint64_t, std::shared_ptr<WatchState>>;

  void LimitUnowned() {
    while (unowned_.size() > kUnownedMax) {
      const auto adopted = unowned_.upper_bound(last_);  // It is older than its token suggests.
      End((adopted != unowned_.end() ? adopted : unowned_.begin())->first);
    }
  }
  // A leader change marks all watches as changed, and their owners then call the new leader.
  void Sweep() {
    std::erase_if(owned_, [](const auto& entry) { return entry.second->dirty.load(); });
    sweep_at_ = 2 * owned_.size() + 64;
  }

  uint64_t last_;
  States owned_;
  States unowned_;
  size_t sweep_at_ = 0;
};

}  // namespace server
