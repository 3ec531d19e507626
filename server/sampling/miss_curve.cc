#include "server/sampling/miss_curve.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <utility>

namespace server {
namespace {

constexpr int kIdHashBits = 48;

uint64_t IdOf(MissCurve::Key key) {
  return key.hash % (uint64_t{1} << kIdHashBits) | static_cast<uint64_t>(key.database)
                                                       << kIdHashBits;
}

bool HasExpired(const KeyStack::Entry& entry, int64_t now_ms) {
  return entry.deadline_ms >= 0 && entry.deadline_ms <= now_ms;
}

void SetDeadline(KeyStack::Entry& entry, int64_t deadline_ms, int64_t now_ms) {
  entry.deadline_ms = deadline_ms;
  entry.ttl_ms = static_cast<uint32_t>(std::clamp<int64_t>(deadline_ms - now_ms, 0, UINT32_MAX));
}

// A logarithm to the base 2 that is linear between the powers of two. `value` is at least 1.
double RoughLog2(double value) {
  return static_cast<double>(std::bit_cast<int64_t>(value) - std::bit_cast<int64_t>(1.0)) * 0x1p-52;
}

}  // namespace

// Charges an event to the budget. Returns false if the key is not in the sample.
bool MissCurve::Admit(Key key, int64_t now_ms) {
  constexpr size_t kSweptPerEvent = 4;
  if (credit_ <= 0) {
    Lower(0.5);
    credit_ = kEventsInBurst / 8;
  }
  if (static_cast<uint32_t>(key.hash) > threshold_) return false;
  --credit_;
  ++period_events_;
  if (has_deadlines_) {
    stack_.Sweep(kSweptPerEvent,
                 [now_ms](const KeyStack::Entry& entry) { return HasExpired(entry, now_ms); });
  }
  return true;
}

// Returns null if the key has left the sample to make room.
KeyStack::Entry* MissCurve::Add(Key key) {
  if (stack_.size() == stack_.capacity()) {
    stack_.Trim(static_cast<uint64_t>(2 * kSizeFactors.back() * held_bytes_ / weight_));
    if (stack_.size() > stack_.capacity() * 4 / 5) Lower(0.75);
  }
  const bool fits = stack_.size() < stack_.capacity();
  return fits && static_cast<uint32_t>(key.hash) <= threshold_ ? &stack_.Add(IdOf(key)) : nullptr;
}

void MissCurve::Lower(double share) {
  threshold_ = static_cast<uint32_t>(threshold_ * share);
  weight_ = 0x1p32 / (threshold_ + 1.0);
  period_ms_ = period_events_ = 0;
  stack_.Thin(share, [this](const KeyStack::Entry& entry) {
    return static_cast<uint32_t>(entry.id) <= threshold_;
  });
}

// An entry's deadline is the one that its key would have in a cache that never evicts. That cache
// would not have been refilled after an eviction, so the real deadline may be later.
void MissCurve::OnRead(Key key, const std::optional<Value>& found, int64_t now_ms) {
  if (!Admit(key, now_ms)) return;
  ++counts_.sampled;
  if (!found) counts_.sampled_misses += weight_;
  KeyStack::Entry* entry = stack_.Find(IdOf(key));
  if (entry != nullptr && HasExpired(*entry, now_ms)) {
    counts_.unavoidable += weight_;
    stack_.Remove(*entry);
    if (!found) return;
    entry->deadline_ms = found->deadline_ms < 0 ? -1 : now_ms + entry->ttl_ms;
    stack_.Push(*entry, found->bytes);
  } else if (entry != nullptr && entry->bytes != 0) {
    entry->refilling = found ? 0 : 1;
    if (!found) room_bytes_ = held_bytes_;
    const size_t own = found ? found->bytes : entry->bytes;
    // The key stands only for itself, whereas each one above it stands for many.
    const auto old = static_cast<double>(entry->bytes);
    CountReuse((stack_.Push(*entry, own) - old) * weight_ + old);
  } else if (found) {
    // The key is older than the sample, as on a new leader. So it lies below all sampled keys.
    CountReuse(std::min(static_cast<double>(stack_.depth()) * weight_, held_bytes_));
    if (entry == nullptr) entry = Add(key);
    if (entry == nullptr) return;
    has_deadlines_ = has_deadlines_ || found->deadline_ms >= 0;
    SetDeadline(*entry, found->deadline_ms, now_ms);
    stack_.Push(*entry, found->bytes);
  } else {
    counts_.unavoidable += weight_;
  }
}

void MissCurve::OnWrite(Key key, const Value& value, int64_t now_ms) {
  if (!Admit(key, now_ms)) return;
  KeyStack::Entry* entry = stack_.Find(IdOf(key));
  if (entry == nullptr) entry = Add(key);
  if (entry == nullptr) return;
  const bool is_refill = entry->refilling != 0 && entry->bytes != 0 && entry->deadline_ms > now_ms;
  if (!is_refill || value.deadline_ms < 0) SetDeadline(*entry, value.deadline_ms, now_ms);
  has_deadlines_ = has_deadlines_ || value.deadline_ms >= 0;
  entry->refilling = 0;
  stack_.Push(*entry, value.bytes);
}

void MissCurve::OnDelete(Key key) {
  KeyStack::Entry* entry = stack_.Find(IdOf(key));
  if (entry == nullptr) return;
  stack_.Remove(*entry);
  entry->deadline_ms = -1;
}

void MissCurve::OnClear(int database) {
  stack_.Sweep(SIZE_MAX, [database](const KeyStack::Entry& entry) {
    return entry.id >> kIdHashBits == static_cast<uint64_t>(database);
  });
}

void MissCurve::AddLookups(uint64_t hits, uint64_t misses) {
  counts_.lookups += static_cast<double>(hits + misses);
  counts_.misses += static_cast<double>(misses);
}

void MissCurve::SetHeldBytes(size_t bytes) {
  held_bytes_ = static_cast<double>(bytes);
  room_bytes_ = std::max(room_bytes_, held_bytes_);
}

void MissCurve::CountReuse(double depth) {
  if (depth > room_bytes_) counts_.avoidable += weight_;
  const auto bucket = static_cast<size_t>(RoughLog2(std::max(depth, 1.0)) * kBucketsPerOctave);
  counts_.by_depth[std::min(bucket, kBuckets - 1)] += weight_;
}

double MissCurve::ReusesBelow(double depth) const {
  const double position = RoughLog2(std::max(depth, 1.0)) * kBucketsPerOctave;
  double sum = 0;
  for (auto bucket = static_cast<size_t>(position); bucket < kBuckets; ++bucket)
    sum += counts_.by_depth[bucket] * std::min(static_cast<double>(bucket + 1) - position, 1.0);
  return sum;
}

void MissCurve::PassTime(int64_t elapsed_ms) {
  constexpr int64_t kReviewMs = 60'000;
  const double factor = std::exp2(-static_cast<double>(elapsed_ms) / kHalfLifeMs);
  for (double* count : {&counts_.lookups, &counts_.misses, &counts_.sampled,
                        &counts_.sampled_misses, &counts_.unavoidable, &counts_.avoidable})
    *count *= factor;
  for (double& count : counts_.by_depth) count *= factor;

  credit_ = std::min(credit_ + elapsed_ms * kEventsPerSecond / 1000, kEventsInBurst);
  period_ms_ += elapsed_ms;
  if (period_ms_ < kReviewMs) return;
  // The sample doubles if that would still leave half of the time unused, and a part of the memory.
  if (threshold_ != UINT32_MAX && 4 * period_events_ < period_ms_ * kEventsPerSecond / 1000) {
    stack_.Trim(static_cast<uint64_t>(2 * kSizeFactors.back() * held_bytes_ / weight_));
    if (stack_.size() < stack_.capacity() / 4) {
      threshold_ = threshold_ > UINT32_MAX / 2 ? UINT32_MAX : 2 * threshold_ + 1;
      weight_ = 0x1p32 / (threshold_ + 1.0);
    }
  }
  period_ms_ = period_events_ = 0;
}

// LHD keeps a part of a loop that is too large, whereas LRU misses all of it. So LHD has no cliffs,
// and its curve resembles the convex hull of LRU's (Beckmann and Sanchez, "Talus", HPCA 2015).
double MissCurve::AvoidableAt(double size) const {
  constexpr size_t kStepsPerOctave = 4;
  double least = ReusesBelow(size);
  if (!learns_) return least;
  std::array<std::pair<double, double>, 6 * kStepsPerOctave> smaller;
  for (size_t i = 0; i < smaller.size(); ++i) {
    const double low = size * std::exp2(-static_cast<double>(i + 1) / kStepsPerOctave);
    smaller[i] = {low, ReusesBelow(low)};
  }
  for (size_t i = 1; i <= 4 * kStepsPerOctave; ++i) {
    const double high = size * std::exp2(static_cast<double>(i) / kStepsPerOctave);
    const double at_high = ReusesBelow(high);
    for (const auto& [low, at_low] : smaller)
      least = std::min(least, at_low + (at_high - at_low) * (size - low) / (high - low));
  }
  return least;
}

MissEstimate MissCurve::Estimate() const {
  constexpr double kUsualShareOfLhd = 0.87;  // Of the avoidable misses of LRU, on real traces.
  const Counts& counts = counts_;
  MissEstimate estimate{
      .lookups = counts.lookups, .misses = counts.misses, .sampled = counts.sampled};
  if (counts.lookups <= 0) return estimate;
  // Ratios of small counts are noise, so each is drawn towards its usual value.
  const auto ratio = [](double part, double whole, double usual, double damping) {
    return (part + usual * damping) / (whole + damping);
  };
  const double held = std::max(held_bytes_, 1.0);
  const double unavoidable = std::min(counts.unavoidable, counts.sampled_misses);
  const double real = counts.sampled_misses - unavoidable;
  const double now = AvoidableAt(held);
  const double modelled = counts.avoidable * ratio(now, ReusesBelow(held), 1, 1);
  const double policy = ratio(real, modelled, learns_ ? kUsualShareOfLhd : 1, counts.lookups / 20);
  const double unexplained = real - policy * modelled;
  const double sampling = ratio(counts.misses, counts.sampled_misses, 1, counts.lookups / 1000);
  double most = counts.lookups;
  for (size_t i = 0; i < kSizeFactors.size(); ++i) {
    const double then = AvoidableAt(kSizeFactors[i] * held);
    const double avoidable = policy * then + unexplained * std::min(ratio(then, now, 1, 1e-9), 1.0);
    most = std::min(most, sampling * (unavoidable + std::max(avoidable, 0.0)));
    estimate.misses_at[i] = most;
  }
  return estimate;
}

MissEstimate MissCurve::EstimateDiskHits(size_t warm_bytes) const {
  MissEstimate estimate{.lookups = counts_.lookups, .sampled = counts_.sampled};
  const double hits = counts_.lookups - counts_.misses;
  const auto at = [&](double bytes) {
    return bytes >= held_bytes_
               ? 0
               : std::clamp(ReusesBelow(bytes) - ReusesBelow(held_bytes_), 0.0, hits);
  };
  const auto warm = static_cast<double>(warm_bytes);
  estimate.misses = at(warm);
  for (size_t i = 0; i < kSizeFactors.size(); ++i)
    estimate.misses_at[i] = at(kSizeFactors[i] * warm);
  return estimate;
}

}  // namespace server
