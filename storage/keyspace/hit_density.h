// Learns how many hits a key can be expected to get for the time that it stays in memory. The key
// with the lowest such density per byte is the best to evict. See Beckmann, Chen and Cidon, "LHD:
// Improving Cache Hit Rate by Maximizing Hit Density" (NSDI 2018).
//
// Keys are grouped by class (use_mark.h) and age. The hit rate of a group is its hits divided by
// its exposure: the time that keys have spent in it. Exposure comes from the samples that eviction
// takes anyway. Evicted keys stay under observation in EvictedKeys, so a wrong choice is noticed.
//
// Time is counted in requests, and scaled to the number of keys. One instance serves the partitions
// of one thread, so that many small partitions learn as fast as one large one.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

#include "storage/keyspace/evicted_keys.h"
#include "storage/keyspace/use_mark.h"

namespace storage {

class HitDensity {
 public:
  // The ticks that pass while as many keys are added as there are.
  static constexpr uint32_t kTurnoverTicks = 512;

  // Keeps hits and exposure of a set of keys in step: hits count only while the set is sampled.
  class Observation {
   public:
    bool active(uint32_t now) const { return started_ && now - sampled_at_ < kTurnoverTicks; }
    // Returns the ticks that a sample taken now stands for.
    float OnSample(uint32_t now);

   private:
    bool started_ = false;
    uint32_t sampled_at_ = 0;
    float unsampled_ticks_ = 0;
  };

  struct Population {
    size_t keys = 0;
    size_t led_keys = 0;  // Those that this thread may evict.
    size_t led_bytes = 0;
  };

  HitDensity() { Learn(); }

  uint32_t now() const { return static_cast<uint32_t>(time_ >> kFractionBits); }
  size_t memory_bytes() const { return evicted_.memory_bytes(); }
  // Corrects the counts, which otherwise follow only additions and evictions.
  void SetPopulation(const Population& population);
  // Measures how fast the ticks pass.
  void SetTime(uint64_t monotonic_ms);
  float ticks_per_second() const { return ticks_per_second_; }

  // These three return the key's new mark.
  UseMark OnAdded(uint64_t hash);
  UseMark OnHit(UseMark mark, bool observed) {
    Advance(hit_step_);
    const uint32_t age = mark.AgeAt(now());
    if (age == 0) return mark;  // Also the second lookup by one command.
    if (observed) ++cells_[mark.key_class()][AgeIndex(age)].hits;
    return Used(mark, age);
  }
  // A key has grown by `bytes`. If that displaces many keys, time passes as if they had been added.
  // Otherwise the young keys, which go last, could fill the memory.
  UseMark OnGrown(UseMark mark, size_t bytes) {
    return bytes / kLargeKeys < key_bytes_ ? mark : AfterLargeGrowth(mark, bytes);
  }
  // `key_ticks` is the number of keys that the sampled one stands for, times Observation's ticks.
  void OnSampled(UseMark mark, float key_ticks) {
    cells_[mark.key_class()][AgeIndex(mark.AgeAt(now()))].exposure += key_ticks;
  }
  void OnEvicted(uint64_t hash, UseMark mark);

  // The expected hits per tick and byte.
  float Worth(UseMark mark, size_t bytes) const {
    const uint32_t age = mark.AgeAt(now());
    // A client expects to find what it has just stored, however large that is.
    const float density =
        age < kYoungTicks ? kYoungWorth
                          : densities_[mark.key_class()][AgeIndex(age)] / static_cast<float>(bytes);
    return density * (1 - static_cast<float>(age) * 0x1p-20F);  // The older of two equals goes.
  }

 private:
  static constexpr int kFractionBits = 32;
  static constexpr size_t kAges = 64;
  static constexpr uint32_t kYoungTicks = 8;
  static constexpr size_t kLargeKeys = 4;
  static constexpr float kYoungWorth = 1;

  struct Cell {
    double hits = 0;
    double exposure = 0;
  };
  using Rates = std::array<double, kAges>;

  // Four ranges for each power of two. The last range also has all higher ages.
  static size_t AgeIndex(uint32_t age) {
    const auto shift = static_cast<uint32_t>(std::bit_width(age | 4)) - 3;
    return std::min<size_t>(4 * shift + (age >> shift), kAges - 1);
  }

  void Advance(uint64_t step) {
    time_ += step;
    if (--requests_to_pace_ == 0) Pace();
  }
  UseMark Used(UseMark mark, uint32_t age) const;
  UseMark AfterLargeGrowth(UseMark mark, size_t bytes);
  void Pace();
  size_t WantedSlots() const;
  void Learn();
  void SetDensities(size_t key_class, const Rates& chances);

  uint64_t time_ = 0;
  uint64_t hit_step_ = 0;
  double hit_weight_ = 1;  // How far a hit advances the time, compared with an addition.
  size_t keys_ = 0;
  size_t key_bytes_ = SIZE_MAX;  // The average.
  double slots_per_key_ = 2;
  size_t pace_requests_ = 1;  // From one call of Pace to the next.
  size_t requests_to_pace_ = 1;
  size_t added_ = 0;      // Since Pace.
  size_t evictions_ = 0;  // Since Learn.
  size_t evictions_to_learn_ = 64;
  uint64_t measured_ms_ = 0;
  uint64_t measured_time_ = 0;
  float ticks_per_second_ = 1;
  EvictedKeys evicted_;
  Observation evicted_observation_;
  std::array<std::array<float, kAges>, UseMark::kClasses> densities_ = {};
  std::array<std::array<Cell, kAges>, UseMark::kClasses> cells_ = {};
};

}  // namespace storage
