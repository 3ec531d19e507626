#include "server/families/sketches/t_digest/distribution.h"

#include <algorithm>
#include <cmath>

namespace server::t_digest {

Distribution::Distribution(const Sketch& sketch) : observations_(sketch.observations()) {
  before_.reserve(observations_.centroids.size() + 1);
  before_.push_back(0);
  for (const Centroid& centroid : observations_.centroids)
    before_.push_back(before_.back() + centroid.weight);
}

double Distribution::FirstRank(size_t index) const {
  const double weight = observations_.centroids[index].weight;
  return before_[index] + (weight == 1 ? 0 : weight / 2);
}

double Distribution::LastRank(size_t index) const {
  const double weight = observations_.centroids[index].weight;
  return before_[index] + (weight == 1 ? 1 : weight / 2);
}

double Distribution::ValueAt(double rank) const {
  if (rank < 1) return min();
  if (rank >= count() - 1) return max();
  const std::vector<Centroid>& centroids = observations_.centroids;
  auto index = static_cast<size_t>(std::ranges::upper_bound(before_, rank) - before_.begin()) - 1;
  if (rank < FirstRank(index)) {
    if (index == 0) return centroids[0].mean;
    --index;
  }
  if (rank <= LastRank(index) || index + 1 == centroids.size()) return centroids[index].mean;
  const double share = (rank - LastRank(index)) / (FirstRank(index + 1) - LastRank(index));
  return std::lerp(centroids[index].mean, centroids[index + 1].mean, share);
}

double Distribution::RankOf(double value) const {
  if (value < min()) return 0;
  if (value > max()) return count();
  const std::vector<Centroid>& centroids = observations_.centroids;
  const auto first = std::ranges::lower_bound(centroids, value, {}, &Centroid::mean);
  const auto beyond = std::ranges::upper_bound(centroids, value, {}, &Centroid::mean);
  const auto next = static_cast<size_t>(first - centroids.begin());
  const auto equal = static_cast<size_t>(beyond - first);
  if (equal > 0) return (before_[next] + before_[next + equal]) / 2;
  if (next == 0 || next == centroids.size()) return before_[next];

  const long double low = centroids[next - 1].mean;  // Differences may overflow a double.
  const auto share = static_cast<double>((value - low) / (centroids[next].mean - low));
  return std::lerp(LastRank(next - 1), FirstRank(next), share);
}

// An observation that a cut divides is included.
double Distribution::TrimmedMean(double low_quantile, double high_quantile) const {
  const double first = std::min(std::floor(low_quantile * count()), count() - 1);
  const double last = std::max(std::ceil(high_quantile * count()), first + 1);
  long double sum = 0;
  for (size_t index = 0; index < observations_.centroids.size(); ++index) {
    const long double weight = std::min(before_[index + 1], last) - std::max(before_[index], first);
    if (weight > 0) sum += weight * observations_.centroids[index].mean;
  }
  return static_cast<double>(sum / (last - first));
}

}  // namespace server::t_digest
