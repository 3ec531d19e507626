// Estimates from the centroids of a t-digest. In order, observation i covers the ranks from i to
// i + 1. A centroid of one observation is exact. A larger one fixes the value at its middle rank,
// and values between centroids are interpolated.
#pragma once

#include <vector>

#include "server/families/sketches/t_digest/sketch.h"

namespace server::t_digest {

class Distribution {
 public:
  // It borrows the sketch. The estimates need at least one observation.
  explicit Distribution(const Sketch& sketch);

  double count() const { return observations_.weight; }
  double min() const { return observations_.min; }
  double max() const { return observations_.max; }

  double ValueAt(double rank) const;
  double RankOf(double value) const;  // The observations below it, and half of the equal ones.
  double TrimmedMean(double low_quantile, double high_quantile) const;

 private:
  // The ranks between which a centroid's mean is taken as the value.
  double FirstRank(size_t index) const;
  double LastRank(size_t index) const;

  const Observations& observations_;
  std::vector<double> before_;  // The weight before each centroid, and then the total.
};

}  // namespace server::t_digest
