// The WATCH state of one connection, shared with the partitions that hold the keys. It is atomic
// because they may be on other shards. These are the only atomics on the command path, and only
// connections that WATCH pay for them.
#pragma once

#include <atomic>
#include <cstdint>

namespace server {

struct WatchState {
  std::atomic<bool> dirty = false;  // A watched key changed, or may have.
  // The watch ended. Partitions drop it lazily.
  std::atomic<bool> abandoned = false;
  uint64_t token = 0;  // Names it for a client of another node; see WatchersByToken.
};

}  // namespace server
