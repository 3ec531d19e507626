#include "storage/keyspace/hit_density.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace storage {
namespace {

constexpr size_t kScaleKeysMin = 64;
constexpr uint32_t kTurnover = HitDensity::kTurnoverTicks;

// The first age of a range; the inverse of AgeIndex.
constexpr double FirstAge(size_t index) {
  return static_cast<double>(index < 4 ? index : (4 + index % 4) << (index / 4 - 1));
}

constexpr double WidthOf(size_t index) { return FirstAge(index + 1) - FirstAge(index); }

// The chance of a hit within a range of ages, before anything is known. It orders keys by uses
// divided by age.
double AssumedChance(size_t uses, size_t index) {
  return std::min(0.5, 0.2 * static_cast<double>(uses + 1) * WidthOf(index) /
                           (FirstAge(index) + kTurnover / 16.0));
}

// Moves from `assumed` to the measured chance as the observations grow beyond `weight` keys.
double Blend(double hits, double exposure, size_t index, double assumed, double weight) {
  const double keys = exposure / WidthOf(index) + hits / 2;  // That have entered the range.
  return std::min(1.0, (hits + weight * assumed) / (keys + weight));
}

}  // namespace

// Evictions come in bursts. The ticks are spread over several samples, to keep the noise low.
float HitDensity::Observation::OnSample(uint32_t now) {
  if (std::exchange(started_, true))
    unsampled_ticks_ += static_cast<float>(std::min(now - sampled_at_, kTurnoverTicks));
  sampled_at_ = now;
  if (unsampled_ticks_ < 0x1p-10F) return 0;
  const float ticks = unsampled_ticks_ / 16;
  unsampled_ticks_ -= ticks;
  return ticks;
}

void HitDensity::SetPopulation(const Population& population) {
  constexpr size_t kBytesPerSlot = 100;  // The table takes 4 % unless the keys are very small.
  keys_ = population.keys;
  key_bytes_ = population.led_keys == 0
                   ? SIZE_MAX
                   : std::max<size_t>(population.led_bytes / population.led_keys, 1);
  const size_t slots = std::clamp(population.led_bytes / kBytesPerSlot, population.led_keys,
                                  3 * population.led_keys);
  if (keys_ != 0) slots_per_key_ = static_cast<double>(slots) / static_cast<double>(keys_);
  if (evicted_.slots() > 2 * WantedSlots()) evicted_.Reset(0);
}

void HitDensity::SetTime(uint64_t monotonic_ms) {
  constexpr uint64_t kIntervalMs = 20;
  const uint64_t elapsed_ms = monotonic_ms - measured_ms_;
  if (elapsed_ms < kIntervalMs) return;
  const float ticks = static_cast<float>(time_ - std::exchange(measured_time_, time_)) * 0x1p-32F;
  const float seconds = static_cast<float>(elapsed_ms) / 1000;
  const float rate = std::max(ticks / seconds, 1e-6F);
  // It rises fast, or the keys that a burst adds would look old.
  const float weight = std::min(seconds / (rate > ticks_per_second_ ? 0.2F : 2.0F), 1.0F);
  ticks_per_second_ = (1 - weight) * ticks_per_second_ + weight * rate;
  measured_ms_ = monotonic_ms;
}

UseMark HitDensity::OnAdded(uint64_t hash) {
  const uint64_t step = (uint64_t{kTurnover} << kFractionBits) / std::max(++keys_, kScaleKeysMin);
  hit_step_ = static_cast<uint64_t>(static_cast<double>(step) * hit_weight_);
  ++added_;
  Advance(step);
  const std::optional<UseMark> mark = evicted_.Take(hash);
  if (!mark) return UseMark::Of(0, now());
  const uint32_t age = mark->AgeAt(now());
  if (evicted_observation_.active(now())) ++cells_[mark->key_class()][AgeIndex(age)].hits;
  return Used(*mark, age);
}

UseMark HitDensity::Used(UseMark mark, uint32_t age) const {
  // A burst of hits counts as one use.
  if (age < kTurnover / 32 && mark.uses() != 0) return UseMark::Of(mark.key_class(), now());
  const uint32_t gap = age < kTurnover / 16  ? 0
                       : age < kTurnover / 2 ? 1
                       : age < kTurnover * 2 ? 2
                                             : 3;
  // Bits that another policy has left mostly look this old.
  const uint32_t uses = age < kTurnover * 64 ? mark.uses() + 1 : 1;
  return UseMark::Of(UseMark::ClassOf(uses, gap), now());
}

UseMark HitDensity::AfterLargeGrowth(UseMark mark, size_t bytes) {
  const size_t keys = std::max(keys_, kScaleKeysMin);
  time_ += (uint64_t{kTurnover} << kFractionBits) / keys * std::min(bytes / key_bytes_, keys);
  return UseMark::Of(mark.key_class(), now());
}

// Where nearly all requests hit, hits count less, so that ages still fit their bits.
void HitDensity::Pace() {
  const double added = static_cast<double>(std::exchange(added_, 0));
  const double weight = std::clamp(8 * added / static_cast<double>(pace_requests_), 1.0 / 64, 1.0);
  hit_weight_ += (weight - hit_weight_) / 8;
  const size_t keys = std::max(keys_, kScaleKeysMin);
  hit_step_ = static_cast<uint64_t>(hit_weight_ * 0x1p32 * kTurnover / static_cast<double>(keys));
  requests_to_pace_ = pace_requests_ = keys;
}

size_t HitDensity::WantedSlots() const {
  return std::max(static_cast<size_t>(static_cast<double>(keys_) * slots_per_key_), kScaleKeysMin);
}

void HitDensity::OnEvicted(uint64_t hash, UseMark mark) {
  keys_ -= std::min<size_t>(keys_, 1);
  if (3 * evicted_.slots() < 2 * WantedSlots()) evicted_.Reset(WantedSlots());
  if (evicted_.slots() != 0) {
    const float key_ticks = evicted_observation_.OnSample(now()) *
                            static_cast<float>(evicted_.slots()) / EvictedKeys::kWays;
    evicted_.ForEachNear(hash, [&](UseMark other) { OnSampled(other, key_ticks); });
    evicted_.Add(hash, mark, now());
  }
  if (++evictions_ < evictions_to_learn_) return;
  Learn();
  evictions_to_learn_ =
      std::min(2 * evictions_to_learn_, std::clamp<size_t>(keys_ / 4, 2048, 16384));
}

// A class with few observations borrows from the classes with the same number of uses.
void HitDensity::Learn() {
  constexpr double kMemoryTurnovers = 20;
  const double turnovers = static_cast<double>(std::exchange(evictions_, 0)) /
                           static_cast<double>(std::max(keys_, kScaleKeysMin));
  const double kept = std::max(1 - turnovers / kMemoryTurnovers, 0.9);
  double scale = 0;
  for (size_t uses = 0; uses <= UseMark::kUsesMax; ++uses) {
    std::array<Rates, UseMark::kGaps> chances = {};
    const size_t first = uses * UseMark::kGaps;
    std::array<Cell, kAges> sums = {};
    double hits = 0;
    double assumed_hits = 0;
    for (size_t age = AgeIndex(kYoungTicks); age < kAges; ++age) {
      for (size_t gap = 0; gap < UseMark::kGaps; ++gap) {
        sums[age].hits += cells_[first + gap][age].hits;
        sums[age].exposure += cells_[first + gap][age].exposure;
      }
      hits += sums[age].hits;
      assumed_hits += sums[age].exposure / WidthOf(age) * AssumedChance(uses, age);
    }
    // Almost no hits, as in a bulk load, say that these keys are worth little, but not which ages
    // are better. Without this, the oldest keys would stay, because the least is known about them.
    // More uses never lower the scale, or a pause in the reads would condemn the hot keys.
    scale = std::clamp(16 * (hits + 1) / (assumed_hits + 1), scale, 1.0);
    for (size_t age = AgeIndex(kYoungTicks); age < kAges; ++age) {
      const Cell& sum = sums[age];
      const double common =
          Blend(sum.hits, sum.exposure, age, scale * AssumedChance(uses, age), 128 / scale);
      for (size_t gap = 0; gap < UseMark::kGaps; ++gap) {
        Cell& cell = cells_[first + gap][age];
        chances[gap][age] = Blend(cell.hits, cell.exposure, age, common, 256 / scale);
        cell = {cell.hits * kept, cell.exposure * kept};
      }
    }
    for (size_t gap = 0; gap < UseMark::kGaps; ++gap) SetDensities(first + gap, chances[gap]);
  }
}

// A key need not stay until its hit. Its density is that of the best age at which to give up.
void HitDensity::SetDensities(size_t key_class, const Rates& chances) {
  // Going backwards, a key that enters a range waits for the next too if that raises its density.
  // Ranges that it would wait through together are merged, as in isotonic regression.
  struct Wait {
    double stays;  // The chance that there is no hit.
    double ticks;
  };
  std::array<Wait, kAges> later = {};
  size_t count = 0;
  const auto extended = [&later](Wait wait, size_t& left) {
    for (; left > 0; --left) {
      const Wait& next = later[left - 1];
      if ((1 - next.stays) * wait.ticks < (1 - wait.stays) * next.ticks) break;
      wait = {wait.stays * next.stays, wait.ticks + wait.stays * next.ticks};
    }
    return wait;
  };
  for (size_t age = kAges - 1; age >= AgeIndex(kYoungTicks); --age) {
    // On average, a key is in the middle of its range.
    size_t left = count;
    const Wait half =
        extended({1 - chances[age] / 2, WidthOf(age) / 2 * (1 - chances[age] / 4)}, left);
    densities_[key_class][age] = static_cast<float>((1 - half.stays) / half.ticks);
    const Wait whole = extended({1 - chances[age], WidthOf(age) * (1 - chances[age] / 2)}, count);
    later[count++] = whole;
  }
}

}  // namespace storage
