// A count-min sketch (Cormode and Muthukrishnan, 2005) with the layout of Redis's: one table of
// `depth` rows, each with `width` counters of 32 bits. An item has one counter in each row.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "server/families/paged_value.h"

namespace server::count_min {

class CountMinSketch final : public PagedValue {
 public:
  static const storage::FamilyType kType;
  static constexpr uint64_t kDepthMax = 1024;
  static constexpr uint32_t kCounterMax = UINT32_MAX;  // A counter stays there.

  struct Shape {
    uint64_t width = 0;
    uint64_t depth = 0;
    bool operator==(const Shape&) const = default;
  };
  // It must have the shape of the destination, and may be the destination.
  struct Source {
    const CountMinSketch* sketch;
    int64_t weight;
  };

  static std::unique_ptr<CountMinSketch> Create(Shape shape);  // Null beyond the limits.
  static uint64_t BytesOf(Shape shape);                        // 0 beyond the limits.

  uint32_t Estimate(std::string_view item) const;
  uint32_t Increase(std::string_view item, uint64_t increment);  // Returns the new estimate.
  // Whether all weighted sums are in the range of the counters.
  bool CanMerge(std::span<const Source> sources) const;
  void Merge(std::span<const Source> sources);  // Replaces the contents. Requires CanMerge.

  Shape shape() const { return shape_; }

  const storage::FamilyType& type() const override { return kType; }
  size_t memory_bytes() const override;
  size_t size() const override { return total_; }  // The sum of all increments.
  void EncodeHead(std::string& out) const override;

 private:
  bool Export(storage::StoredChunks* stored, storage::rdb::ModuleWriter& out) const override;

  Position CounterOf(std::string_view item, uint32_t row) const;
  void SetTotal(uint64_t total);
  bool SumPage(std::span<const Source> sources, size_t offset, std::string& page) const;

  static std::unique_ptr<CountMinSketch> WithoutPages(Shape shape, uint64_t total);
  static std::unique_ptr<CountMinSketch> FromHead(std::string_view head);
  static storage::FamilyValuePtr ReadRdb(storage::rdb::ModuleReader& in, uint16_t version);

  Shape shape_;
  uint64_t total_ = 0;  // At most INT64_MAX.
};

}  // namespace server::count_min
