// The 24 access bits of an item under the LHD policies (hit_density.h):
//   uses (3 bits) | gap (2 bits) | time of the last use (19 bits)
// Uses and gap together are the key's class. The gap is the time between its last two uses.
#pragma once

#include <algorithm>
#include <cstdint>

namespace storage {

struct UseMark {
  static constexpr int kTimeBits = 19;
  static constexpr uint32_t kTimeMask = (1U << kTimeBits) - 1;
  static constexpr uint32_t kGaps = 4;
  static constexpr uint32_t kUsesMax = 7;
  static constexpr uint32_t kClasses = (kUsesMax + 1) * kGaps;

  static constexpr uint32_t ClassOf(uint32_t uses, uint32_t gap) {
    return std::min(uses, kUsesMax) * kGaps + gap;
  }
  static constexpr UseMark Of(uint32_t key_class, uint32_t time) {
    return {(key_class % kClasses) << kTimeBits | (time & kTimeMask)};
  }

  constexpr uint32_t key_class() const { return bits >> kTimeBits; }
  constexpr uint32_t uses() const { return key_class() / kGaps; }
  constexpr uint32_t time() const { return bits & kTimeMask; }
  constexpr uint32_t AgeAt(uint32_t now) const { return (now - bits) & kTimeMask; }

  uint32_t bits = 0;
};

}  // namespace storage
