#include "server/families/sketches/bloom/bloom_filter.h"

#include <algorithm>
#include <cassert>
#include <cmath>

#include "base/little_endian.h"
#include "base/murmur_hash.h"
#include "storage/rdb/module_data.h"
#include "storage/types/size_class.h"

namespace server::bloom {
namespace {

constexpr uint16_t kRdbVersion = 4;
constexpr uint32_t kUsualFlags = 5;  // 64-bit hashes, and sizes that need not be powers of two.
constexpr uint32_t kNonScalingFlag = 8;
constexpr uint64_t kHashesMax = 1100;  // Enough for the smallest positive double as error rate.
constexpr uint64_t kLayerCapacityMax = uint64_t{1} << 40;

// With 15 digits, the results are those in Redis's files, bit for bit.
constexpr double kLn2 = 0.693147180559945;
constexpr double kLn2Squared = 0.480453013918201;

double BitsPerItem(double error_rate) { return -std::log(error_rate) / kLn2Squared; }

}  // namespace

const storage::FamilyType BloomFilter::kType = {"MBbloom--", kRdbVersion, Build<FromDumpHeader>,
                                                ReadRdb, StoredToRdb<FromDumpHeader>};

BloomFilter::Hash::Hash(std::string_view item)
    : first(base::MurmurHash64A(item, 0xc6a4a7935bd1e995)),
      step(base::MurmurHash64A(item, first)) {}

std::unique_ptr<BloomFilter> BloomFilter::Create(const Options& options) {
  assert(options.expansion > 0 || !options.scales);
  auto filter = std::make_unique<BloomFilter>();
  filter->expansion_ = options.expansion;
  filter->scales_ = options.scales;
  const Plan plan = Plan::First(options);
  if (!filter->tables().HasRoomFor(plan.bytes)) return nullptr;
  filter->AddLayer(plan);
  return filter;
}

BloomFilter::Plan BloomFilter::Plan::For(double capacity, double error_rate) {
  if (error_rate <= 0) return {};
  const double bits_per_item = BitsPerItem(error_rate);
  const double bits = std::max(capacity * bits_per_item, 1.0);
  if (bits > 8.0 * PagedTables::kTableBytesMax) return {};
  return {.layer = {.capacity = static_cast<uint64_t>(capacity),
                    .error_rate = error_rate,
                    .hashes = static_cast<uint64_t>(std::ceil(kLn2 * bits_per_item))},
          .bytes = (static_cast<uint64_t>(bits) + 63) / 64 * 8};
}

// The error rates of all layers add up to less than twice that of the first.
BloomFilter::Plan BloomFilter::Plan::First(const Options& options) {
  return For(static_cast<double>(options.capacity),
             options.scales ? options.error_rate / 2 : options.error_rate);
}

BloomFilter::Plan BloomFilter::Plan::After(const Layer& last, uint32_t expansion) {
  return For(static_cast<double>(last.capacity) * expansion, last.error_rate / 2);
}

// Sums the further layers that the items need, as far as such layers are possible.
uint64_t BloomFilter::Plan::BytesAfter(Layer last, uint32_t expansion, uint64_t items) {
  uint64_t bytes = 0;
  while (last.capacity > 0 && items > last.capacity - last.items) {
    items -= last.capacity - last.items;
    const Plan next = After(last, expansion);
    bytes += next.bytes;
    last = next.layer;
  }
  return bytes;
}

uint64_t BloomFilter::BytesFor(const Options& options, uint64_t items) {
  const Plan first = Plan::First(options);
  return first.bytes +
         (options.scales ? Plan::BytesAfter(first.layer, options.expansion, items) : 0);
}

uint64_t BloomFilter::GrowthFor(uint64_t items) const {
  return scales_ ? Plan::BytesAfter(layers_.back(), expansion_, items) : 0;
}

void BloomFilter::AddLayer(const Plan& plan) {
  AddTable(plan.bytes);
  layers_.push_back(plan.layer);
  items_ += plan.layer.items;
  OnUndo<BloomFilter>([](BloomFilter& filter) { filter.layers_.pop_back(); });
}

bool BloomFilter::LayerContains(size_t index, const Hash& hash) const {
  const uint64_t bits = tables().table_bytes(index) * 8;
  for (uint64_t i = 0; i < layers_[index].hashes; ++i) {
    const uint64_t bit = (hash.first + i * hash.step) % bits;
    if ((tables().Byte({index, bit / 8}) >> (bit % 8) & 1) == 0) return false;
  }
  return true;
}

bool BloomFilter::Contains(const Hash& hash) const {
  for (size_t index = layers_.size(); index-- > 0;) {
    if (LayerContains(index, hash)) return true;
  }
  return false;
}

bool BloomFilter::CanAdd() const {
  if (layers_.back().items < layers_.back().capacity) return true;
  return scales_ && tables().HasRoomFor(Plan::After(layers_.back(), expansion_).bytes);
}

void BloomFilter::Add(const Hash& hash) {
  if (layers_.back().items == layers_.back().capacity)
    AddLayer(Plan::After(layers_.back(), expansion_));
  const size_t index = layers_.size() - 1;
  const uint64_t bits = tables().table_bytes(index) * 8;
  for (uint64_t i = 0; i < layers_[index].hashes; ++i) {
    const uint64_t bit = (hash.first + i * hash.step) % bits;
    const Position position = {index, bit / 8};
    const uint8_t before = tables().Byte(position);
    const auto after = static_cast<uint8_t>(before | 1U << (bit % 8));
    if (after != before) SetByte(position, after);
  }
  ++layers_[index].items;
  ++items_;
  OnUndo<BloomFilter>([](BloomFilter& filter) {
    --filter.layers_.back().items;
    --filter.items_;
  });
}

uint64_t BloomFilter::capacity() const {
  uint64_t sum = 0;
  for (const Layer& layer : layers_) sum += layer.capacity;
  return sum;
}

size_t BloomFilter::memory_bytes() const {
  return storage::AllocatedSize(sizeof(*this)) + tables().allocated_bytes() +
         storage::AllocatedSize(layers_.capacity() * sizeof(Layer));
}

uint32_t BloomFilter::flags() const { return kUsualFlags | (scales_ ? 0 : kNonScalingFlag); }

bool BloomFilter::SetOptions(uint64_t flags, uint64_t expansion) {
  scales_ = (flags & kNonScalingFlag) == 0;
  expansion_ = static_cast<uint32_t>(expansion);
  return flags == this->flags() && expansion == expansion_ && (expansion > 0 || !scales_);
}

bool BloomFilter::Plan::IsValid(uint64_t bits, uint64_t log2_bits) const {
  return layer.capacity > 0 && layer.capacity <= kLayerCapacityMax &&
         layer.items <= layer.capacity && layer.error_rate > 0 && layer.error_rate < 1 &&
         layer.hashes > 0 && layer.hashes <= kHashesMax && bits == bytes * 8 && log2_bits == 0;
}

// The header of BF.SCANDUMP, little-endian:
//   items u64 | layers u32 | flags u32 | expansion u32 | for each layer:
//   bytes u64 | bits u64 | items u64 | error rate f64 | bits per item f64 | hashes u32 |
//   capacity u64 | 0 u8
//
// A checkpoint has 0 as bits per item, because the last digit of a logarithm may differ between
// machines, and digests must not.
void BloomFilter::EncodeHeader(std::string& out, bool for_dump) const {
  base::PutInteger(items_, out);
  base::PutInteger(static_cast<uint32_t>(layers_.size()), out);
  base::PutInteger(flags(), out);
  base::PutInteger(expansion_, out);
  for (size_t index = 0; index < layers_.size(); ++index) {
    const Layer& layer = layers_[index];
    base::PutInteger<uint64_t>(tables().table_bytes(index), out);
    base::PutInteger<uint64_t>(tables().table_bytes(index) * 8, out);
    base::PutInteger(layer.items, out);
    base::PutInteger(layer.error_rate, out);
    base::PutInteger(for_dump ? BitsPerItem(layer.error_rate) : 0.0, out);
    base::PutInteger(static_cast<uint32_t>(layer.hashes), out);
    base::PutInteger(layer.capacity, out);
    base::PutInteger<uint8_t>(0, out);
  }
}

void BloomFilter::EncodeHead(std::string& out) const { EncodeHeader(out, /*for_dump=*/false); }

std::string BloomFilter::DumpHeader() const {
  std::string header;
  EncodeHeader(header, /*for_dump=*/true);
  return header;
}

std::unique_ptr<BloomFilter> BloomFilter::FromDumpHeader(std::string_view header) {
  base::Reader in(header);
  auto filter = std::make_unique<BloomFilter>();
  const auto items = in.Take<uint64_t>();
  const auto count = in.Take<uint32_t>();
  const auto flags = in.Take<uint32_t>();
  if (!filter->SetOptions(flags, in.Take<uint32_t>()) || count > PagedTables::kTablesMax)
    return nullptr;

  std::vector<Plan> plans;
  std::vector<uint64_t> sizes;
  uint64_t sum = 0;
  while (plans.size() < count) {
    Plan& plan = plans.emplace_back();
    plan.bytes = in.Take<uint64_t>();
    const auto bits = in.Take<uint64_t>();
    plan.layer.items = in.Take<uint64_t>();
    plan.layer.error_rate = in.Take<double>();
    in.Take<double>();
    plan.layer.hashes = in.Take<uint32_t>();
    plan.layer.capacity = in.Take<uint64_t>();
    if (!plan.IsValid(bits, in.Take<uint8_t>())) return nullptr;
    sizes.push_back(plan.bytes);
    sum += plan.layer.items;
  }
  if (!in.AtEnd() || sum != items || !AreValidTables(sizes)) return nullptr;

  for (const Plan& plan : plans) {
    filter->tables().DeclareTable(plan.bytes);
    filter->layers_.push_back(plan.layer);
  }
  filter->items_ = items;
  return filter;
}

// In RDB files:
//   items | layers | flags | expansion | for each layer:
//   capacity | error rate | hashes | bits per item | bits | 0 | bitmap | items
bool BloomFilter::Export(storage::StoredChunks* stored, storage::rdb::ModuleWriter& out) const {
  out.Unsigned(items_);
  out.Unsigned(layers_.size());
  out.Unsigned(flags());
  out.Unsigned(expansion_);
  for (size_t index = 0; index < layers_.size(); ++index) {
    const Layer& layer = layers_[index];
    out.Unsigned(layer.capacity);
    out.Double(layer.error_rate);
    out.Unsigned(layer.hashes);
    out.Double(BitsPerItem(layer.error_rate));
    out.Unsigned(tables().table_bytes(index) * 8);
    out.Unsigned(0);
    if (!tables().WriteTable(index, stored, out)) return false;
    out.Unsigned(layer.items);
  }
  return true;
}

storage::FamilyValuePtr BloomFilter::ReadRdb(storage::rdb::ModuleReader& in, uint16_t version) {
  if (version != kRdbVersion) return nullptr;
  auto filter = std::make_unique<BloomFilter>();
  const uint64_t items = in.Unsigned();
  const uint64_t count = in.Unsigned();
  const uint64_t flags = in.Unsigned();
  if (!filter->SetOptions(flags, in.Unsigned()) || count == 0) return nullptr;

  for (size_t index = 0; index < count; ++index) {
    Plan plan;
    plan.layer.capacity = in.Unsigned();
    plan.layer.error_rate = in.Double();
    plan.layer.hashes = in.Unsigned();
    in.Double();
    const uint64_t bits = in.Unsigned();
    const uint64_t log2_bits = in.Unsigned();
    plan.bytes = in.BeginString();
    if (!filter->tables().HasRoomFor(plan.bytes)) return nullptr;
    filter->tables().DeclareTable(plan.bytes);
    if (!filter->tables().ReadTable(in)) return nullptr;
    plan.layer.items = in.Unsigned();
    if (!plan.IsValid(bits, log2_bits)) return nullptr;
    filter->layers_.push_back(plan.layer);
    filter->items_ += plan.layer.items;
  }
  if (!in.ok() || filter->items_ != items) return nullptr;
  return filter;
}

}  // namespace server::bloom
