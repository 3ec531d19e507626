#include "server/families/sketches/count_min/count_min_sketch.h"

#include <algorithm>
#include <cassert>
#include <cstring>
#include <optional>
#include <vector>

#include "base/little_endian.h"
#include "base/murmur_hash.h"
#include "storage/rdb/module_data.h"
#include "storage/types/size_class.h"

namespace server::count_min {
namespace {

constexpr uint16_t kRdbVersion = 0;
constexpr size_t kCounterBytes = sizeof(uint32_t);
constexpr uint64_t kTotalMax = INT64_MAX;

// Returns false on overflow.
bool AddProduct(int64_t& sum, int64_t count, int64_t weight) {
  int64_t product = 0;
  return !__builtin_mul_overflow(count, weight, &product) &&
         !__builtin_add_overflow(sum, product, &sum);
}

std::optional<uint64_t> SumTotals(std::span<const CountMinSketch::Source> sources) {
  int64_t sum = 0;
  for (const auto& [sketch, weight] : sources) {
    if (!AddProduct(sum, static_cast<int64_t>(sketch->size()), weight)) return std::nullopt;
  }
  if (sum < 0) return std::nullopt;
  return static_cast<uint64_t>(sum);
}

}  // namespace

const storage::FamilyType CountMinSketch::kType = {"CMSk-TYPE", kRdbVersion, Build<FromHead>,
                                                   ReadRdb, StoredToRdb<FromHead>};

uint64_t CountMinSketch::BytesOf(Shape shape) {
  if (shape.width > PagedTables::kTableBytesMax || shape.depth > kDepthMax) return 0;
  const uint64_t bytes = shape.width * shape.depth * kCounterBytes;
  return bytes <= PagedTables::kTableBytesMax ? bytes : 0;
}

std::unique_ptr<CountMinSketch> CountMinSketch::WithoutPages(Shape shape, uint64_t total) {
  if (BytesOf(shape) == 0) return nullptr;
  auto sketch = std::make_unique<CountMinSketch>();
  sketch->shape_ = shape;
  sketch->total_ = total;
  sketch->tables().DeclareTable(BytesOf(shape));
  return sketch;
}

std::unique_ptr<CountMinSketch> CountMinSketch::Create(Shape shape) {
  std::unique_ptr<CountMinSketch> sketch = WithoutPages(shape, 0);
  if (sketch != nullptr) sketch->tables().AllocatePages();
  return sketch;
}

PagedValue::Position CountMinSketch::CounterOf(std::string_view item, uint32_t row) const {
  return {0, (row * shape_.width + base::MurmurHash2(item, row) % shape_.width) * kCounterBytes};
}

uint32_t CountMinSketch::Estimate(std::string_view item) const {
  uint32_t estimate = kCounterMax;
  for (uint32_t row = 0; row < shape_.depth; ++row)
    estimate = std::min(estimate, base::GetInteger<uint32_t>(tables().At(CounterOf(item, row))));
  return estimate;
}

uint32_t CountMinSketch::Increase(std::string_view item, uint64_t increment) {
  assert(increment <= kTotalMax);  // So no sum below overflows.
  uint32_t estimate = kCounterMax;
  for (uint32_t row = 0; row < shape_.depth; ++row) {
    const Position position = CounterOf(item, row);
    const auto counter = static_cast<uint32_t>(std::min<uint64_t>(
        base::GetInteger<uint32_t>(tables().At(position)) + increment, kCounterMax));
    Write(position, {reinterpret_cast<const char*>(&counter), kCounterBytes});
    estimate = std::min(estimate, counter);
  }
  SetTotal(std::min(total_ + increment, kTotalMax));
  return estimate;
}

void CountMinSketch::SetTotal(uint64_t total) {
  OnUndo<CountMinSketch>([old = total_](CountMinSketch& sketch) { sketch.total_ = old; });
  total_ = total;
}

// Computes the merged page at `offset`. Returns false if a counter is out of range.
bool CountMinSketch::SumPage(std::span<const Source> sources, size_t offset,
                             std::string& page) const {
  page.resize(std::min(PagedTables::kPageBytes, tables().total_bytes() - offset));
  std::vector<int64_t> sums(page.size() / kCounterBytes);
  for (const auto& [sketch, weight] : sources) {
    assert(sketch->shape_ == shape_);
    const char* counter = sketch->tables().At({0, offset});
    for (int64_t& sum : sums) {
      if (!AddProduct(sum, base::GetInteger<uint32_t>(counter), weight)) return false;
      counter += kCounterBytes;
    }
  }
  for (size_t i = 0; i < sums.size(); ++i) {
    if (sums[i] < 0 || sums[i] > kCounterMax) return false;
    const auto counter = static_cast<uint32_t>(sums[i]);
    std::memcpy(&page[i * kCounterBytes], &counter, kCounterBytes);
  }
  return true;
}

bool CountMinSketch::CanMerge(std::span<const Source> sources) const {
  std::string page;
  for (size_t offset = 0; offset < tables().total_bytes(); offset += PagedTables::kPageBytes) {
    if (!SumPage(sources, offset, page)) return false;
  }
  return SumTotals(sources).has_value();
}

void CountMinSketch::Merge(std::span<const Source> sources) {
  std::string page;
  for (size_t offset = 0; offset < tables().total_bytes(); offset += PagedTables::kPageBytes) {
    const bool fits = SumPage(sources, offset, page);
    assert(fits);
    Write({0, offset}, page);
  }
  SetTotal(*SumTotals(sources));
}

size_t CountMinSketch::memory_bytes() const {
  return storage::AllocatedSize(sizeof(*this)) + tables().allocated_bytes();
}

// Little-endian:
//   width u64 | depth u64 | total u64
void CountMinSketch::EncodeHead(std::string& out) const {
  for (const uint64_t field : {shape_.width, shape_.depth, total_}) base::PutInteger(field, out);
}

std::unique_ptr<CountMinSketch> CountMinSketch::FromHead(std::string_view head) {
  base::Reader in(head);
  const Shape shape = {.width = in.Take<uint64_t>(), .depth = in.Take<uint64_t>()};
  const uint64_t total = in.TakeAtMost(kTotalMax);
  return in.AtEnd() ? WithoutPages(shape, total) : nullptr;
}

// In RDB files:
//   width | depth | total | counters
bool CountMinSketch::Export(storage::StoredChunks* stored, storage::rdb::ModuleWriter& out) const {
  for (const uint64_t field : {shape_.width, shape_.depth, total_}) out.Unsigned(field);
  return tables().WriteTable(0, stored, out);
}

storage::FamilyValuePtr CountMinSketch::ReadRdb(storage::rdb::ModuleReader& in, uint16_t version) {
  if (version != kRdbVersion) return nullptr;
  const Shape shape = {.width = in.Unsigned(), .depth = in.Unsigned()};
  std::unique_ptr<CountMinSketch> sketch = WithoutPages(shape, std::min(in.Unsigned(), kTotalMax));
  if (sketch == nullptr || in.BeginString() != BytesOf(shape) || !sketch->tables().ReadTable(in))
    return nullptr;
  return sketch;
}

}  // namespace server::count_min
