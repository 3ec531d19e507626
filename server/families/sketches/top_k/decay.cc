// Replicas must agree on every bit. This file therefore uses no function of libm, and never adds to
// a floating-point product, which a compiler may fuse into one instruction that rounds differently.
#include "server/families/sketches/top_k/decay.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cassert>

#include "base/random.h"

namespace server::top_k {
namespace {

constexpr int kChanceBits = 53;
constexpr uint64_t kCertain = uint64_t{1} << kChanceBits;

double FractionOf(uint64_t chance) {
  return static_cast<double>(chance) / static_cast<double>(kCertain);
}

// Returns decay^count, in parts of kCertain.
uint64_t ChanceOfDecay(double decay, uint32_t count) {
  auto chance = static_cast<double>(kCertain);
  for (double power = decay; count != 0; count >>= 1, power *= power) {
    if (power < FractionOf(1)) return 0;
    if ((count & 1) != 0) chance *= power;
  }
  return static_cast<uint64_t>(chance);
}

// Draws the number of failures before the first success. It is exact up to `trials`.
uint32_t DrawFailures(uint64_t chance, uint32_t trials, uint64_t& random) {
  // The first n trials all fail with the probability (1 - chance)^n. Find the largest n for which
  // that exceeds a uniform draw, bit by bit.
  const double draw = FractionOf(base::NextRandom(random) >> (64 - kChanceBits));
  std::array<double, std::bit_width(kIncrementMax)> powers = {FractionOf(kCertain - chance)};
  size_t bits = 1;
  for (; (trials >> bits) != 0 && powers[bits - 1] > draw; ++bits)
    powers[bits] = powers[bits - 1] * powers[bits - 1];

  uint32_t failures = 0;
  double all_fail = 1;
  while (bits-- > 0) {
    if (all_fail * powers[bits] <= draw) continue;
    all_fail *= powers[bits];
    failures |= uint32_t{1} << bits;
  }
  return failures;
}

}  // namespace

Contest Decay(Contest contest, double decay, uint64_t seed) {
  assert(contest.occurrences <= kIncrementMax);
  // Over this many decrements, the chance changes by about a sixteenth.
  const double stride_max = decay < 1 ? 1 / (16 * (1 - decay)) : kIncrementMax;
  auto [count, occurrences] = contest;
  while (occurrences > 0) {
    const uint64_t chance = ChanceOfDecay(decay, count);
    if (chance == 0) break;
    // With a decay near 1 most trials succeed. Then take a stride at its expected cost.
    auto decrements = static_cast<uint32_t>(
        std::min({stride_max, occurrences * FractionOf(chance), static_cast<double>(count)}));
    uint32_t trials = 0;
    if (decrements > 1) {
      trials = std::min(occurrences, static_cast<uint32_t>(decrements / FractionOf(chance)));
    } else {
      decrements = 1;
      trials = DrawFailures(chance, occurrences, seed) + 1;
      if (trials > occurrences) break;
    }
    count -= decrements;
    occurrences -= trials;
    if (count == 0) return {.count = 0, .occurrences = occurrences + 1};
  }
  return {.count = count, .occurrences = 0};
}

}  // namespace server::top_k
