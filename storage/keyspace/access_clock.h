// Interprets the 24 access bits of an item. Under LRU and LRM they hold a time in seconds, as in
// Redis. Under LFU the upper 16 bits hold the time in minutes, and the rest a logarithmic counter
// that decays with time (https://redis.io/docs/latest/develop/reference/eviction/). Under LHD they
// are a UseMark. A copy of the clock may be used on any thread.
#pragma once

#include <cstdint>

#include "storage/keyspace/use_mark.h"

namespace storage {

class AccessClock {
 public:
  enum class Kind : uint8_t { kRecency, kModification, kFrequency, kDensity };
  static constexpr uint32_t kCounterOfNew = 5;  // Redis's LFU_INIT_VAL: new keys get a chance.

  Kind kind = Kind::kRecency;
  int64_t log_factor = 10;    // lfu-log-factor
  int64_t decay_minutes = 1;  // lfu-decay-time: minutes for each step down; 0: none.

  // `ticks` is HitDensity::now().
  void SetTime(int64_t wall_ms, uint32_t ticks = 0) {
    wall_ms_ = wall_ms;
    seconds_ = static_cast<uint32_t>(wall_ms / 1000) & 0xffffff;
    minutes_ = static_cast<uint32_t>(wall_ms / 60000) & 0xffff;
    ticks_ = ticks;
  }
  int64_t wall_ms() const { return wall_ms_; }
  // True if the bits hold a frequency, and false if they hold an idle time.
  bool counts() const { return kind >= Kind::kFrequency; }

  uint32_t OfNew() const { return counts() ? WithFrequency(kCounterOfNew) : seconds_; }
  // The bits after a use. `random` is the state of a generator, and may be advanced.
  uint32_t Used(uint32_t access, uint64_t& random) const {
    return counts() ? Counted(access, random) : seconds_;
  }

  int64_t IdleSeconds(uint32_t access) const { return (seconds_ - access) & 0xffffff; }
  // The LFU counter, decayed up to now. Under LHD it is kCounterOfNew plus the key's uses.
  uint32_t Frequency(uint32_t access) const;
  // The bits of a key with that frequency, used just now. Requires counts().
  uint32_t WithFrequency(uint32_t counter) const;

  // A key's history in a form that does not depend on this clock, for another replica.
  uint8_t HistoryOf(uint32_t access) const;
  // The bits of a key with that history, used just now.
  uint32_t WithHistory(uint8_t history) const;

 private:
  uint32_t Counted(uint32_t access, uint64_t& random) const;

  uint32_t seconds_ = 0;
  uint32_t minutes_ = 0;
  uint32_t ticks_ = 0;
  int64_t wall_ms_ = 0;
};

}  // namespace storage
