#include "tests/bench/load/zipf.h"

#include <algorithm>
#include <cassert>
#include <cmath>

namespace load {
namespace {

// The sum of 1 / rank^exponent. An integral stands in for the tail, so that a run starts at once.
double WeightOfFirst(uint64_t count, double exponent) {
  const uint64_t exact = std::min<uint64_t>(count, 1000);
  double sum = 0;
  for (uint64_t rank = 1; rank <= exact; ++rank) {
    sum += std::pow(static_cast<double>(rank), -exponent);
  }
  const auto integral = [&](uint64_t rank) {
    return std::pow(static_cast<double>(rank) + 0.5, 1 - exponent) / (1 - exponent);
  };
  return sum + integral(count) - integral(exact);
}

}  // namespace

Zipf::Zipf(uint64_t count, double exponent)
    : count_(count),
      exponent_(exponent),
      weight_of_all_(WeightOfFirst(count, exponent)),
      weight_of_two_(WeightOfFirst(2, exponent)),
      eta_(count <= 2 ? 0
                      : (1 - std::pow(2 / static_cast<double>(count), 1 - exponent)) /
                            (1 - weight_of_two_ / weight_of_all_)) {
  assert(exponent >= 0 && exponent < 1);
}

uint64_t Zipf::RankAt(double uniform) const {
  if (uniform * weight_of_all_ < 1) return 0;
  if (uniform * weight_of_all_ < weight_of_two_) return 1;
  const double share = std::pow(eta_ * uniform - eta_ + 1, 1 / (1 - exponent_));
  return std::min(static_cast<uint64_t>(static_cast<double>(count_) * share), count_ - 1);
}

}  // namespace load
