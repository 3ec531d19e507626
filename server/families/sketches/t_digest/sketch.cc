// Replicas must agree on every bit. This file therefore uses only those functions of libm that are
// exact, and never adds to a floating-point product, which a compiler may fuse into one instruction
// that rounds differently.
#include "server/families/sketches/t_digest/sketch.h"

#include <algorithm>
#include <cassert>
#include <cmath>
#include <numbers>
#include <utility>

#include "base/little_endian.h"
#include "storage/rdb/module_data.h"
#include "storage/types/mover.h"
#include "storage/types/size_class.h"

namespace server::t_digest {
namespace {

bool HasLowerMean(const Centroid& a, const Centroid& b) { return a.mean < b.mean; }

// The natural logarithm to ten digits, by the series of 2 atanh((x - 1) / (x + 1)).
double Logarithm(double number) {
  int exponent = 0;
  const double fraction = std::frexp(number, &exponent);
  const double ratio = (fraction - 1) / (fraction + 1);
  double sum = exponent / (2 * std::numbers::log2e) + ratio;
  double power = ratio;
  for (const double divisor : {3, 5, 7, 9, 11, 13, 15, 17, 19}) {
    power *= ratio * ratio;
    sum += power / divisor;
  }
  return 2 * sum;
}

Centroid Combine(const Centroid& low, const Centroid& high) {
  const double weight = low.weight + high.weight;
  double mean = low.mean + (high.mean - low.mean) * high.weight / weight;
  if (!std::isfinite(mean))
    mean = low.mean / (weight / low.weight) + high.mean / (weight / high.weight);
  return {.mean = std::clamp(mean, low.mean, high.mean), .weight = weight};
}

// Combines neighbours. A centroid at the quantile q may hold a share of the observations that is
// proportional to q (1 - q): the paper's scale function k2, with a factor that gives Redis's sizes.
void Compress(std::vector<Centroid>& centroids, double total, double compression) {
  if (centroids.size() < 2) return;
  const double scale = compression * total / (2 * std::numbers::pi * Logarithm(total));
  size_t last = 0;
  double before = 0;
  for (size_t next = 1; next < centroids.size(); ++next) {
    const double weight = centroids[last].weight + centroids[next].weight;
    const double through = before + weight;
    if (weight * scale <= std::min(before * (total - before), through * (total - through))) {
      centroids[last] = Combine(centroids[last], centroids[next]);
    } else {
      before += centroids[last].weight;
      centroids[++last] = centroids[next];
    }
  }
  centroids.resize(last + 1);
}

// The head holds the whole sketch.
class HeadBuilder final : public storage::FamilyBuilder {
 public:
  explicit HeadBuilder(storage::FamilyValuePtr value) : value_(std::move(value)) {}

  bool Add(std::string_view /*chunk*/) override { return false; }
  storage::FamilyValuePtr Finish() override { return std::move(value_); }
  size_t memory_bytes() const override { return value_ != nullptr ? value_->memory_bytes() : 0; }
  void EncodeChunk(size_t /*index*/, std::string& /*out*/) const override {}

 private:
  storage::FamilyValuePtr value_;
};

}  // namespace

const storage::FamilyType Sketch::kType = {
    .name = "TDIS-TYPE", .rdb_version = 0, .build = Build, .read_rdb = ReadRdb};

void Observations::Add(double value) {
  centroids.push_back({.mean = value, .weight = 1});
  weight += 1;
  min = std::min(min, value);
  max = std::max(max, value);
}

void Observations::Add(const Observations& other) {
  centroids.insert(centroids.end(), other.centroids.begin(), other.centroids.end());
  weight += other.weight;
  min = std::min(min, other.min);
  max = std::max(max, other.max);
}

void Sketch::Merge(Observations added) {
  if (added.centroids.empty()) return;
  Observations& own = observations_;
  own.weight += added.weight;
  assert(own.weight <= kWeightMax);
  own.min = std::min(own.min, added.min);
  own.max = std::max(own.max, added.max);
  if (merges_ < INT64_MAX) ++merges_;

  // An unstable sort could order equal means differently with another standard library.
  std::stable_sort(added.centroids.begin(), added.centroids.end(), HasLowerMean);
  std::vector<Centroid> all(own.centroids.size() + added.centroids.size());
  std::merge(own.centroids.begin(), own.centroids.end(), added.centroids.begin(),
             added.centroids.end(), all.begin(), HasLowerMean);
  auto compression = static_cast<double>(compression_);
  Compress(all, own.weight, compression);
  // Very uneven weights can resist one pass, and no decoder accepts more than the capacity.
  while (std::ssize(all) > capacity()) {
    compression /= 2;
    Compress(all, own.weight, compression);
  }
  own.centroids.assign(all.begin(), all.end());
}

void Sketch::Reset(int64_t compression) {
  compression_ = compression;
  merges_ = 0;
  observations_ = {};
}

uint64_t Sketch::Defragment(uint64_t /*cursor*/, storage::Mover& mover) {
  mover.Elements(observations_.centroids);
  return 0;
}

size_t Sketch::memory_bytes() const {
  return storage::AllocatedSize(sizeof(Sketch)) +
         storage::AllocatedSize(observations_.centroids.capacity() * sizeof(Centroid));
}

// The head, little-endian:
//   compression i64 | merges i64 | min f64 | max f64 | for each centroid: mean f64 | weight f64
void Sketch::EncodeHead(std::string& out) const {
  base::PutInteger(compression_, out);
  base::PutInteger(merges_, out);
  base::PutInteger(observations_.min, out);
  base::PutInteger(observations_.max, out);
  for (const Centroid& centroid : observations_.centroids) base::PutInteger(centroid, out);
}

std::unique_ptr<storage::FamilyBuilder> Sketch::Build(std::string_view head) {
  base::Reader in(head);
  const auto compression = in.Take<int64_t>();
  const auto merges = in.Take<int64_t>();
  Observations stored;
  stored.min = in.Take<double>();
  stored.max = in.Take<double>();
  stored.centroids.resize(in.rest() / sizeof(Centroid));
  for (Centroid& centroid : stored.centroids) centroid = in.Take<Centroid>();
  if (!in.AtEnd()) return nullptr;
  storage::FamilyValuePtr sketch = Load(compression, std::move(stored), merges);
  return sketch != nullptr ? std::make_unique<HeadBuilder>(std::move(sketch)) : nullptr;
}

// In an RDB file:
//   compression f64 | min f64 | max f64 | capacity | centroids | unmerged centroids (0) | merges |
//   weight f64 | unmerged weight f64 (0) | each mean f64 | each weight f64
void Sketch::WriteRdb(storage::rdb::ModuleWriter& out) const {
  out.Double(static_cast<double>(compression_));
  out.Double(observations_.min);
  out.Double(observations_.max);
  out.Signed(capacity());
  out.Unsigned(size());
  out.Unsigned(0);
  out.Signed(merges_);
  out.Double(observations_.weight);
  out.Double(0);
  for (const Centroid& centroid : observations_.centroids) out.Double(centroid.mean);
  for (const Centroid& centroid : observations_.centroids) out.Double(centroid.weight);
}

storage::FamilyValuePtr Sketch::ReadRdb(storage::rdb::ModuleReader& in, uint16_t version) {
  const double compression = in.Double();
  Observations stored;
  stored.min = in.Double();
  stored.max = in.Double();
  in.Signed();  // The capacity follows from the compression.
  const uint64_t count = in.Unsigned();
  const uint64_t unmerged = in.Unsigned();
  const int64_t merges = in.Signed();
  in.Double();  // The two sums follow from the centroids.
  in.Double();
  const bool in_range = compression >= 1 && compression <= kCompressionMax;  // False for NaN.
  if (version != kType.rdb_version || !in_range || unmerged != 0) return nullptr;
  if (std::cmp_greater(count, Sketch(kCompressionMax).capacity())) return nullptr;

  while (in.ok() && stored.centroids.size() < count)
    stored.centroids.push_back({.mean = in.Double()});
  for (Centroid& centroid : stored.centroids) centroid.weight = in.Double();
  if (!in.ok()) return nullptr;
  stored.centroids.shrink_to_fit();
  return Load(static_cast<int64_t>(compression), std::move(stored), merges);
}

// Checks untrusted contents, and computes their weight.
storage::FamilyValuePtr Sketch::Load(int64_t compression, Observations stored, int64_t merges) {
  if (compression < 1 || compression > kCompressionMax || merges < 0) return nullptr;
  auto sketch = std::make_unique<Sketch>(compression);
  sketch->merges_ = merges;
  if (stored.centroids.empty()) return sketch;
  if (std::ssize(stored.centroids) > sketch->capacity()) return nullptr;
  if (!std::isfinite(stored.min) || !std::isfinite(stored.max) || stored.min > stored.max)
    return nullptr;

  double lowest = stored.min;
  for (Centroid& centroid : stored.centroids) {
    if (!std::isfinite(centroid.mean)) return nullptr;
    if (centroid.weight < 1 || centroid.weight != std::floor(centroid.weight)) return nullptr;
    // Rounding in another program may have moved a mean past its neighbour.
    lowest = centroid.mean = std::clamp(centroid.mean, lowest, stored.max);
    stored.weight += centroid.weight;
  }
  if (stored.weight > kWeightMax) return nullptr;
  sketch->observations_ = std::move(stored);
  return sketch;
}

}  // namespace server::t_digest
