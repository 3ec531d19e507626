#include "storage/keyspace/access_clock.h"

#include <algorithm>

namespace storage {

uint32_t AccessClock::Frequency(uint32_t access) const {
  if (kind == Kind::kDensity) return kCounterOfNew + UseMark{access}.uses();
  const uint32_t counter = access & 0xff;
  if (decay_minutes == 0) return counter;
  const int64_t steps = ((minutes_ - (access >> 8)) & 0xffff) / decay_minutes;
  return steps >= counter ? 0 : counter - static_cast<uint32_t>(steps);
}

uint32_t AccessClock::WithFrequency(uint32_t counter) const {
  if (kind != Kind::kDensity) return minutes_ << 8 | counter;
  const uint32_t uses = std::max(counter, kCounterOfNew) - kCounterOfNew;
  return UseMark::Of(UseMark::ClassOf(uses, 0), ticks_).bits;
}

uint8_t AccessClock::HistoryOf(uint32_t access) const {
  if (kind == Kind::kDensity) return static_cast<uint8_t>(UseMark{access}.key_class());
  return static_cast<uint8_t>(counts() ? Frequency(access) : 0);
}

uint32_t AccessClock::WithHistory(uint8_t history) const {
  if (kind == Kind::kDensity) return UseMark::Of(history, ticks_).bits;
  return counts() ? WithFrequency(history) : seconds_;
}

// LFULogIncr in Redis's evict.c: the higher the counter, the less likely it grows.
uint32_t AccessClock::Counted(uint32_t access, uint64_t& random) const {
  if (kind == Kind::kDensity) return WithHistory(HistoryOf(access));  // See HitDensity::OnHit.
  uint32_t counter = Frequency(access);
  if (counter < 255) {
    random = random * 6364136223846793005u + 1442695040888963407u;
    const double chance = static_cast<double>(random >> 11) * 0x1p-53;
    const double above = counter > kCounterOfNew ? counter - kCounterOfNew : 0;
    if (chance * (above * static_cast<double>(log_factor) + 1) < 1) ++counter;
  }
  return minutes_ << 8 | counter;
}

}  // namespace storage
