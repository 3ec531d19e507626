// A merging t-digest: a distribution as sorted centroids, which are small near both ends. See
// Dunning and Ertl, "Computing Extremely Accurate Quantiles Using t-Digests", 2019.
//
// Each change merges at once. A buffer of new observations would have to be merged by reads and for
// RDB files, and replicas that did so at different times would diverge.
#pragma once

#include <cstdint>
#include <limits>
#include <memory>
#include <string_view>
#include <vector>

#include "storage/types/family_value.h"

namespace server::t_digest {

inline constexpr int64_t kCompressionMax = 100'000;
// Weights are whole numbers, and a double holds their sums exactly.
inline constexpr double kWeightMax = 0x1p53 - 1;

struct Centroid {
  double mean = 0;
  double weight = 0;
};

// Centroids in any order, with their sum and the range of their observations.
struct Observations {
  std::vector<Centroid> centroids;
  double weight = 0;
  double min = std::numeric_limits<double>::max();
  double max = std::numeric_limits<double>::lowest();

  void Add(double value);  // It must be finite.
  void Add(const Observations& other);
};

class Sketch final : public storage::FamilyValue {
 public:
  static const storage::FamilyType kType;

  explicit Sketch(int64_t compression) : compression_(compression) {}

  // The total weight must stay within kWeightMax.
  void Merge(Observations added);
  void Reset(int64_t compression);

  const Observations& observations() const { return observations_; }  // Sorted by mean.
  int64_t compression() const { return compression_; }
  int64_t capacity() const { return 6 * compression_ + 10; }  // The centroids that Redis allows.
  int64_t merges() const { return merges_; }

  const storage::FamilyType& type() const override { return kType; }
  size_t memory_bytes() const override;
  size_t size() const override { return observations_.centroids.size(); }
  // Any centroid may change with each observation, so chunks and a journal would save nothing.
  void EncodeHead(std::string& out) const override;
  void WriteRdb(storage::rdb::ModuleWriter& out) const override;
  uint64_t Defragment(uint64_t cursor, storage::Mover& mover) override;

 private:
  static std::unique_ptr<storage::FamilyBuilder> Build(std::string_view head);
  static storage::FamilyValuePtr ReadRdb(storage::rdb::ModuleReader& in, uint16_t version);
  static storage::FamilyValuePtr Load(int64_t compression, Observations stored, int64_t merges);

  int64_t compression_;
  int64_t merges_ = 0;
  Observations observations_;
};

}  // namespace server::t_digest
