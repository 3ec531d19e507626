// Estimates how many reads would miss if the cache had another size.
//
// It follows the keys whose hash is below a threshold, and scales what it finds (SHARDS:
// Waldspurger et al., FAST 2015). That gives the curve of LRU. The difference between LRU's misses
// and the real ones at the present size then adapts the curve to the real policy.
//
// The threshold falls when the sample outgrows its memory or its share of the CPU.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "server/sampling/key_report.h"
#include "server/sampling/key_stack.h"

namespace server {

class MissCurve {
 public:
  static constexpr double kHalfLifeMs = 300'000;

  struct Key {
    int database = 0;
    uint64_t hash = 0;
  };
  struct Value {
    size_t bytes = 0;
    int64_t deadline_ms = -1;  // Negative: none.
  };

  explicit MissCurve(size_t memory_bytes) : stack_(memory_bytes) {}

  // The functions below ignore a key unless the low half of its hash is at most this.
  uint32_t threshold() const { return threshold_; }
  size_t memory_bytes() const { return stack_.memory_bytes(); }

  // `found` is what the real cache holds.
  void OnRead(Key key, const std::optional<Value>& found, int64_t now_ms);
  void OnWrite(Key key, const Value& value, int64_t now_ms);
  void OnDelete(Key key);
  void OnClear(int database);

  // The real cache: the reads of all keys since the last call, and the size of its values.
  void AddLookups(uint64_t hits, uint64_t misses);
  void SetHeldBytes(size_t bytes);
  void set_learns(bool learns) { learns_ = learns; }  // Its policy is LHD.

  void PassTime(int64_t elapsed_ms);
  void ResetCounts() { counts_ = {}; }
  MissEstimate Estimate() const;  // Without `bytes`.
  // The hits that go to disk under LRU, if memory holds a multiple of these bytes.
  MissEstimate EstimateDiskHits(size_t warm_bytes) const;

 private:
  // A sampled read or write costs some 50 ns.
  static constexpr int64_t kEventsPerSecond = 20'000;
  static constexpr int64_t kEventsInBurst = 1 << 18;
  static constexpr size_t kBucketsPerOctave = 8;
  static constexpr size_t kBuckets = 48 * kBucketsPerOctave;

  // They fade with time. Those from the sample are scaled to all keys.
  struct Counts {
    double lookups = 0;
    double misses = 0;
    double sampled = 0;  // Not scaled.
    double sampled_misses = 0;
    double unavoidable = 0;  // Misses at any size.
    double avoidable = 0;    // The other misses of LRU, at the size that the cache had then.
    std::array<double, kBuckets> by_depth = {};
  };

  bool Admit(Key key, int64_t now_ms);
  KeyStack::Entry* Add(Key key);
  void Lower(double share);
  void CountReuse(double depth);
  double ReusesBelow(double depth) const;
  double AvoidableAt(double size) const;

  KeyStack stack_;
  uint32_t threshold_ = UINT32_MAX;
  double weight_ = 1;  // The keys that a sampled one stands for.
  double held_bytes_ = 0;
  // The most that it has held since it was last seen to be full. Deletions do not shrink a cache.
  double room_bytes_ = 0;
  bool learns_ = false;
  bool has_deadlines_ = false;
  int64_t credit_ = kEventsInBurst;
  int64_t period_ms_ = 0;  // Since the threshold was last changed or reviewed.
  int64_t period_events_ = 0;
  Counts counts_;
};

}  // namespace server
