// The time at which any shard last heard each peer. The shards that read the links write it. The
// failure detectors on the home shard read it.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>

#include "raft/core/types.h"

namespace server {

// Thread-safe. The lock is taken once per connection and per tick, not per heartbeat.
class PeerPulses {
 public:
  class Pulse {
   public:
    // Keeps the latest time of all shards.
    void Beat(uint64_t monotonic_ms) {
      uint64_t seen = at_ms_.load(std::memory_order_relaxed);
      while (seen < monotonic_ms &&
             !at_ms_.compare_exchange_weak(seen, monotonic_ms, std::memory_order_relaxed)) {
      }
    }
    uint64_t at_ms() const { return at_ms_.load(std::memory_order_relaxed); }

   private:
    std::atomic<uint64_t> at_ms_ = 0;
  };

  std::shared_ptr<Pulse> Of(raft::NodeId node) {
    const std::lock_guard lock(mutex_);
    std::shared_ptr<Watched>& watched = pulses_[node];
    if (!watched) watched = std::make_shared<Watched>();
    // A node beyond the limit gets a pulse that is never read.
    const std::shared_ptr<Pulse> pulse(watched, &watched->pulse);
    if (pulses_.size() > kPulsesMax) pulses_.erase(node);
    return pulse;
  }
  void Forget(raft::NodeId node) {
    const std::lock_guard lock(mutex_);
    pulses_.erase(node);
  }

  // Calls `visit(node, monotonic_ms)` for each peer heard since the last call. Only one thread may
  // call this.
  template <typename Visit>
  void ForEachBeat(Visit&& visit) {
    const std::lock_guard lock(mutex_);
    for (const auto& [node, watched] : pulses_) {
      const uint64_t at_ms = watched->pulse.at_ms();
      if (at_ms == watched->seen_ms) continue;
      watched->seen_ms = at_ms;
      visit(node, at_ms);
    }
  }

 private:
  static constexpr size_t kPulsesMax = 2000;

  struct Watched {
    Pulse pulse;
    uint64_t seen_ms = 0;
  };

  std::mutex mutex_;
  std::map<raft::NodeId, std::shared_ptr<Watched>> pulses_;
};

}  // namespace server
