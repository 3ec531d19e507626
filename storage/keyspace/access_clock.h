// Interprets the 24 access bits of an item as Redis does. Without LFU they hold the time of the
// last access in seconds. With LFU the upper 16 bits hold that time in minutes, and the rest a
// logarithmic counter that decays with time
// (https://redis.io/docs/latest/develop/reference/eviction/).
#pragma once

#include <cstdint>

#include "storage/keyspace/item.h"

namespace storage {

class AccessClock {
 public:
  static constexpr uint32_t kCounterOfNew = 5;  // Redis's LFU_INIT_VAL: new keys get a chance.

  bool counts = false;        // maxmemory-policy is an LFU one.
  int64_t log_factor = 10;    // lfu-log-factor
  int64_t decay_minutes = 1;  // lfu-decay-time: minutes for each step down; 0: none.

  void SetTime(int64_t wall_ms) {
    seconds_ = static_cast<uint32_t>(wall_ms / 1000) & 0xffffff;
    minutes_ = static_cast<uint32_t>(wall_ms / 60000) & 0xffff;
  }
  uint32_t OfNew() const { return counts ? minutes_ << 8 | kCounterOfNew : seconds_; }
  // `random`: state of a generator, which may be advanced.
  void Touch(Item& item, uint64_t& random) const {
    const uint32_t access = item.access();
    const uint32_t touched = counts ? Counted(access, random) : seconds_;
    if (touched != access) item.set_access(touched);  // Avoid memory writes on reads.
  }

  int64_t IdleSeconds(uint32_t access) const { return (seconds_ - access) & 0xffffff; }
  // The counter, decayed up to now.
  uint32_t Frequency(uint32_t access) const;

 private:
  uint32_t Counted(uint32_t access, uint64_t& random) const;

  uint32_t seconds_ = 0;
  uint32_t minutes_ = 0;
};

}  // namespace storage
