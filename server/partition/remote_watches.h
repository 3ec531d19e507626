// WATCH for clients of other nodes: a token stands for the watch until EXEC brings it back. Nobody
// says when a client gives up, so the oldest tokens are forgotten once there are many: their EXEC
// fails, as it does when leadership moves.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "server/call/watch_state.h"

namespace server {

class RemoteWatches {
 public:
  static constexpr size_t kMax = 20'000;

  // `seed`: by chance, so that no token of another life or node is taken for one of these.
  explicit RemoteWatches(uint64_t seed) : last_(seed >> 2) {}

  uint64_t Add(std::shared_ptr<WatchState> state) {
    if (states_.size() == kMax) End(states_.begin());
    states_.emplace(++last_, std::move(state));
    return last_;
  }
  // False: a watched key changed, or the token is unknown. It is of no use afterwards.
  bool Take(uint64_t token) {
    const auto found = states_.find(token);
    if (found == states_.end()) return false;
    const bool changed = found->second->dirty.load();
    End(found);
    return !changed;
  }

 private:
  using States = std::map<uint64_t, std::shared_ptr<WatchState>>;
  void End(States::iterator entry) {
    entry->second->abandoned.store(true);
    states_.erase(entry);
  }

  uint64_t last_;
  States states_;
};

}  // namespace server
