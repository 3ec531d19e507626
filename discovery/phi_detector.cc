#include "discovery/phi_detector.h"

#include <algorithm>
#include <cassert>
#include <cmath>
#include <numbers>

namespace discovery {
namespace {

constexpr uint64_t kIntervalMaxMs = 3'600'000;  // So that the sums of a window cannot overflow.

// -log10 of the probability that a normally distributed value is more than `deviations` above its
// mean.
double PhiOf(double deviations) {
  // Beyond this, the probability is too small for a double, and its leading term is exact enough.
  constexpr double kFar = 30;
  if (deviations > kFar) {
    return deviations * deviations / 2 * std::numbers::log10e +
           std::log10(deviations * std::sqrt(2 * std::numbers::pi));
  }
  return std::max(0.0, -std::log10(std::erfc(deviations / std::numbers::sqrt2) / 2));
}

// Inverts PhiOf, which is monotonic, by bisection.
double DeviationsAt(double phi) {
  double low = -10;
  double high = 10;
  while (PhiOf(high) < phi) high *= 2;
  for (int i = 0; i < 100; ++i) {
    const double middle = (low + high) / 2;
    (PhiOf(middle) < phi ? low : high) = middle;
  }
  return high;
}

}  // namespace

PhiDetector::PhiDetector(const Options& options)
    : options_(options), deviations_(DeviationsAt(options.threshold)) {
  assert(options.threshold >= 0.5);
  assert(options.window >= 2);
  assert(options.min_std_deviation_ms >= 1);
  assert(options.first_interval_ms >= 1);
  intervals_.reserve(std::min<size_t>(options.window, 1024));
  // Seed the window with an estimate that has some variance. These samples age out like any other.
  Learn(options.first_interval_ms - options.first_interval_ms / 4);
  Learn(options.first_interval_ms + options.first_interval_ms / 4);
}

void PhiDetector::Learn(uint64_t interval_ms) {
  interval_ms = std::min(interval_ms, kIntervalMaxMs);
  if (intervals_.size() < options_.window) {
    intervals_.push_back(interval_ms);
  } else {
    const uint64_t forgotten = intervals_[next_];
    sum_ -= forgotten;
    sum_of_squares_ -= forgotten * forgotten;
    intervals_[next_] = interval_ms;
    next_ = (next_ + 1) % intervals_.size();
  }
  sum_ += interval_ms;
  sum_of_squares_ += interval_ms * interval_ms;
}

void PhiDetector::Heard(uint64_t now_ms) {
  now_ms = std::max(now_ms, last_ms_);
  // Cap the sample at the tolerated silence. A slower network is still learnt within a few tens of
  // heartbeats, but an outage does not distort the estimate.
  if (heard_) Learn(std::min(now_ms, suspected_at_ms_) - last_ms_);
  heard_ = true;
  last_ms_ = now_ms;
  const double tolerated_ms =
      mean_ms() + static_cast<double>(options_.acceptable_pause_ms) + deviations_ * deviation_ms();
  const double silence_ms =
      std::clamp(std::ceil(tolerated_ms), 1.0, static_cast<double>(options_.silence_max_ms));
  suspected_at_ms_ = last_ms_ + static_cast<uint64_t>(silence_ms);
}

double PhiDetector::mean_ms() const {
  return static_cast<double>(sum_) / static_cast<double>(intervals_.size());
}

double PhiDetector::deviation_ms() const {
  const double mean = mean_ms();
  const double variance =
      static_cast<double>(sum_of_squares_) / static_cast<double>(intervals_.size()) - mean * mean;
  return std::max(std::sqrt(std::max(variance, 0.0)),
                  static_cast<double>(options_.min_std_deviation_ms));
}

double PhiDetector::Phi(uint64_t now_ms) const {
  if (!heard_) return 0;
  const auto silent_ms = static_cast<double>(std::max(now_ms, last_ms_) - last_ms_);
  const double expected_ms = mean_ms() + static_cast<double>(options_.acceptable_pause_ms);
  const double phi = std::max(PhiOf((silent_ms - expected_ms) / deviation_ms()), 0.0);
  return Suspects(now_ms) ? std::max(phi, options_.threshold) : phi;
}

}  // namespace discovery
