#include "server/sampling/miss_curve.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <list>
#include <unordered_map>

#include "base/random.h"

namespace server {
namespace {

// An exact LRU cache in front of a database. It shows the curve what a server would.
class LruCache {
 public:
  explicit LruCache(double capacity, size_t curve_bytes = 1 << 20)
      : curve(curve_bytes), capacity_(static_cast<size_t>(capacity)) {}

  void Read(uint64_t key, size_t bytes, int64_t ttl_ms = 0) {
    Expire();
    const auto found = items_.find(key);
    const bool hit = found != items_.end();
    curve.AddLookups(hit ? 1 : 0, hit ? 0 : 1);
    curve.SetHeldBytes(bytes_);
    ++reads_;
    if (hit) {
      order_.splice(order_.begin(), order_, found->second.position);
      return curve.OnRead(KeyOf(key), found->second.value, now_ms);
    }
    ++misses_;
    curve.OnRead(KeyOf(key), std::nullopt, now_ms);
    const MissCurve::Value value{bytes, ttl_ms != 0 ? now_ms + ttl_ms : -1};
    while (bytes_ + bytes > capacity_) Drop(order_.back());
    items_[key] = {value, order_.insert(order_.begin(), key)};
    bytes_ += bytes;
    if (ttl_ms != 0) deadlines_.emplace_back(value.deadline_ms, key);
    curve.OnWrite(KeyOf(key), value, now_ms);
  }
  void Delete(uint64_t key) {
    if (items_.contains(key)) Drop(key);
    curve.OnDelete(KeyOf(key));
  }

  double miss_ratio() const { return misses_ / reads_; }
  double EstimateFor(double capacity) {
    curve.SetHeldBytes(capacity_);
    const auto* factor = std::ranges::find(kSizeFactors, capacity / static_cast<double>(capacity_));
    REQUIRE(factor != kSizeFactors.end());
    const MissEstimate estimate = curve.Estimate();
    return estimate.misses_at[static_cast<size_t>(factor - kSizeFactors.begin())] /
           estimate.lookups;
  }

  MissCurve curve;
  int64_t now_ms = 1;

 private:
  struct Stored {
    MissCurve::Value value;
    std::list<uint64_t>::iterator position;
  };

  static MissCurve::Key KeyOf(uint64_t key) { return {0, base::MixBits(key)}; }
  void Drop(uint64_t key) {
    const Stored stored = items_.extract(key).mapped();
    bytes_ -= stored.value.bytes;
    order_.erase(stored.position);
  }
  void Expire() {
    for (; !deadlines_.empty() && deadlines_.front().first <= now_ms; deadlines_.pop_front()) {
      const auto found = items_.find(deadlines_.front().second);
      if (found != items_.end() && found->second.value.deadline_ms <= now_ms) Drop(found->first);
    }
  }

  const size_t capacity_;
  size_t bytes_ = 0;
  double reads_ = 0;
  double misses_ = 0;
  std::list<uint64_t> order_;
  std::unordered_map<uint64_t, Stored> items_;
  std::list<std::pair<int64_t, uint64_t>> deadlines_;
};

// The n-th key has about 1/n of the first one's requests.
uint64_t SkewedKey(double keys, uint64_t& random) {
  return static_cast<uint64_t>(
      std::pow(keys, static_cast<double>(base::NextRandom(random) >> 11) * 0x1p-53));
}

using Workload = std::function<void(LruCache& cache, uint64_t& random)>;

void CheckCurve(double capacity, size_t curve_bytes, const Workload& request) {
  const auto run = [&request](LruCache& cache) {
    uint64_t random = 1;
    for (int i = 0; i < 50'000; ++i, ++cache.now_ms) request(cache, random);
  };
  LruCache observed(capacity, curve_bytes);
  run(observed);
  CHECK(observed.curve.memory_bytes() <= curve_bytes);
  for (const double factor : {0.25, 1.0, 4.0}) {
    LruCache other(capacity * factor);
    run(other);
    CAPTURE(factor);
    CAPTURE(other.miss_ratio());
    CHECK(std::abs(observed.EstimateFor(capacity * factor) - other.miss_ratio()) < 0.02);
  }
}

TEST_CASE("miss curve: it predicts caches of other sizes for values of many sizes") {
  CheckCurve(400'000, 1 << 20, [](LruCache& cache, uint64_t& random) {
    const uint64_t key = SkewedKey(20'000, random);
    cache.Read(key, 32 << key % 6);
  });
}

TEST_CASE("miss curve: a sample of a fifth of the keys predicts them too") {
  CheckCurve(200'000, 80'000,
             [](LruCache& cache, uint64_t& random) { cache.Read(SkewedKey(20'000, random), 100); });
}

TEST_CASE("miss curve: no memory helps a key that was deleted") {
  CheckCurve(40'000, 1 << 20, [](LruCache& cache, uint64_t& random) {
    cache.Read(SkewedKey(5000, random), 100);
    if (base::NextRandom(random) % 2 == 0) cache.Delete(base::NextRandom(random) % 5000);
  });
}

TEST_CASE("miss curve: a larger cache would not have renewed the deadlines of evicted keys") {
  CheckCurve(40'000, 1 << 20, [](LruCache& cache, uint64_t& random) {
    cache.Read(base::NextRandom(random) % 1500, 100, /*ttl_ms=*/8000);
  });
}

TEST_CASE("miss curve: values that were deleted again have still pushed others out") {
  CheckCurve(40'000, 1 << 20, [](LruCache& cache, uint64_t& random) {
    const auto phase = static_cast<uint64_t>(cache.now_ms % 1000);
    if (phase < 300) return cache.Read(1000 + phase, 100);
    if (phase < 600) return cache.Delete(700 + phase);
    cache.Read(base::NextRandom(random) % 80, 100);
  });
}

TEST_CASE("miss curve: it follows a workload that changes") {
  LruCache cache(10'000);
  const auto loop = [&cache](uint64_t keys) {
    for (uint64_t i = 0; i < 20'000; ++i) cache.Read(i % keys, 100);
  };
  loop(300);
  CHECK(cache.EstimateFor(20'000) > 0.98);
  CHECK(cache.EstimateFor(40'000) < 0.02);
  cache.curve.PassTime(static_cast<int64_t>(8 * MissCurve::kHalfLifeMs));
  loop(150);
  CHECK(cache.EstimateFor(10'000) > 0.98);
  CHECK(cache.EstimateFor(20'000) < 0.02);
}

TEST_CASE("miss curve: a policy that learns gains a part of a loop that does not fit") {
  MissCurve curve(1 << 20);
  curve.set_learns(true);
  curve.SetHeldBytes(10'000);
  for (uint64_t i = 0; i < 40'000; ++i) {
    const MissCurve::Key key{0, base::MixBits(i % 400)};
    const bool hit = i >= 400 && i % 400 < 100;
    curve.AddLookups(hit ? 1 : 0, hit ? 0 : 1);
    curve.OnRead(key, hit ? std::optional(MissCurve::Value{100}) : std::nullopt, 1);
    if (!hit) curve.OnWrite(key, {100}, 1);
  }
  const auto doubled =
      static_cast<size_t>(std::ranges::find(kSizeFactors, 2.0) - kSizeFactors.begin());
  CHECK(curve.Estimate().misses_at[doubled] / 40'000 == doctest::Approx(0.5).epsilon(0.05));
}

TEST_CASE("miss curve: a flush makes misses at every size, in its database only") {
  LruCache cache(1000);
  for (const int flushed : {0, 1, 0}) {
    for (uint64_t key = 0; key < 40; ++key) cache.Read(key, 100);
    cache.curve.OnClear(flushed);
  }
  CHECK(cache.EstimateFor(8000) == doctest::Approx(2.0 / 3).epsilon(0.01));
}

TEST_CASE("miss curve: a new leader does not take its stored keys for misses") {
  MissCurve curve(1 << 20);
  curve.SetHeldBytes(100'000);
  for (uint64_t key = 0; key < 1000; ++key)
    curve.OnRead({0, base::MixBits(key)}, MissCurve::Value{100}, 1);
  curve.AddLookups(1000, 0);
  CHECK(curve.Estimate().misses_at.back() == 0);
  CHECK(curve.Estimate().misses_at.front() > 800);
}

TEST_CASE("miss curve: the sample shrinks under load, and grows again afterwards") {
  MissCurve curve(1 << 20);
  for (uint64_t i = 0; i < 300'000; ++i) curve.OnRead({0, base::MixBits(i)}, std::nullopt, 1);
  CHECK(curve.threshold() <= UINT32_MAX / 2);
  for (int minute = 0; minute < 4; ++minute) curve.PassTime(60'000);
  CHECK(curve.threshold() == UINT32_MAX);
}

TEST_CASE("miss curve: keys that are used once do not thin out the sample") {
  LruCache cache(2000, 32 << 10);
  for (uint64_t key = 0; key < 20'000; ++key) cache.Read(key, 100);
  CHECK(cache.curve.threshold() == UINT32_MAX);
}

}  // namespace
}  // namespace server
