#include "server/families/sketches/cuckoo/cuckoo_filter.h"

#include <bit>
#include <unordered_map>

#include "base/little_endian.h"
#include "base/murmur_hash.h"
#include "storage/rdb/module_data.h"
#include "storage/types/size_class.h"

namespace server::cuckoo {
namespace {

constexpr uint16_t kRdbVersion = 4;
constexpr uint8_t kFreeSlot = 0;
constexpr int64_t kCompactionSlotsMax = 1 << 21;  // How many slots one compaction may examine.

// Applied twice, it returns the first bucket.
uint64_t OtherBucket(const CuckooFilter::Hash& hash) {
  return hash.bucket ^ (hash.fingerprint * uint64_t{0x5bd1e995});
}

size_t NumberOf(PagedValue::Position slot) {
  return slot.table * PagedTables::kTableBytesMax + slot.offset;
}

PagedValue::Position SlotOf(size_t number) {
  return {number / PagedTables::kTableBytesMax, number % PagedTables::kTableBytesMax};
}

// `slots` is a filter or a batch.
std::optional<PagedValue::Position> FindInBucket(const auto& slots, size_t table, uint64_t bucket,
                                                 uint8_t wanted) {
  const size_t first = slots.shape().BucketOffset(table, bucket);
  for (size_t offset = first; offset < first + slots.shape().bucket_size; ++offset) {
    if (slots.Byte({table, offset}) == wanted) return PagedValue::Position{table, offset};
  }
  return std::nullopt;
}

std::optional<PagedValue::Position> FindInTable(const auto& slots, size_t table,
                                                const CuckooFilter::Hash& hash, uint8_t wanted) {
  if (const auto slot = FindInBucket(slots, table, hash.bucket, wanted)) return slot;
  return FindInBucket(slots, table, OtherBucket(hash), wanted);
}

// The largest table comes first. Items that collide in it collide in all smaller tables too, so
// deleting the match of another item there leaves that item a match.
std::optional<PagedValue::Position> FindInTables(const auto& slots, const CuckooFilter::Hash& hash,
                                                 uint8_t wanted) {
  for (size_t table = slots.table_count(); table-- > 0;) {
    if (const auto slot = FindInTable(slots, table, hash, wanted)) return slot;
  }
  return std::nullopt;
}

}  // namespace

const storage::FamilyType CuckooFilter::kType = {"MBbloomCF", kRdbVersion, Build<FromHead>, ReadRdb,
                                                 StoredToRdb<FromHead>};

CuckooFilter::Hash CuckooFilter::Hash::Of(std::string_view item) {
  const uint64_t hash = base::MurmurHash64A(item, 0);
  return {.bucket = hash, .fingerprint = static_cast<uint8_t>(hash % 255 + 1)};
}

// Returns nothing if the shape is invalid or the tables are beyond the limits.
std::vector<uint64_t> CuckooFilter::Shape::TableSizes(uint64_t count) const {
  if (!std::has_single_bit(buckets) || buckets > PagedTables::kTableBytesMax) return {};
  if (bucket_size > kBucketSizeMax || count > PagedTables::kTablesMax) return {};
  if (iterations == 0 || iterations > kIterationsMax) return {};
  if (std::popcount(expansion) > 1 || expansion > kExpansionMax) return {};
  std::vector<uint64_t> sizes;
  for (uint64_t bytes = buckets * bucket_size; sizes.size() < count; bytes *= expansion) {
    sizes.push_back(bytes);  // A size is too large before one overflows.
  }
  if (!AreValidTables(sizes)) return {};
  return sizes;
}

std::unique_ptr<CuckooFilter> CuckooFilter::Create(const Shape& shape) {
  const std::vector<uint64_t> sizes = shape.TableSizes(1);
  if (sizes.empty()) return nullptr;
  auto filter = std::make_unique<CuckooFilter>();
  filter->shape_ = shape;
  filter->AddTable(sizes[0]);
  return filter;
}

// It also works for the table that would be added next.
size_t CuckooFilter::Shape::BucketOffset(size_t table, uint64_t bucket) const {
  const size_t doublings = table * static_cast<size_t>(std::countr_zero(expansion));
  return (bucket & ((buckets << doublings) - 1)) * bucket_size;
}

std::optional<PagedValue::Position> CuckooFilter::Find(const Hash& hash) const {
  return FindInTables(*this, hash, hash.fingerprint);
}

uint64_t CuckooFilter::Count(const Hash& hash) const {
  uint64_t count = 0;
  for (size_t table = 0; table < table_count(); ++table) {
    const size_t first = shape_.BucketOffset(table, hash.bucket);
    const size_t second = shape_.BucketOffset(table, OtherBucket(hash));
    for (size_t slot = 0; slot < shape_.bucket_size; ++slot) {
      if (Byte({table, first + slot}) == hash.fingerprint) ++count;
      if (second != first && Byte({table, second + slot}) == hash.fingerprint) ++count;
    }
  }
  return count;
}

CuckooFilter::Batch::Batch(const CuckooFilter& filter)
    : filter_(filter),
      table_count_(filter.table_count()),
      last_table_bytes_(filter.tables().table_bytes(table_count_ - 1)) {}

uint8_t CuckooFilter::Batch::Byte(Position slot) const {
  if (newest_ && newest_->first == NumberOf(slot)) return newest_->second;
  const auto planned = slots_.empty() ? slots_.end() : slots_.find(NumberOf(slot));
  if (planned != slots_.end()) return planned->second;
  return slot.table < filter_.table_count() ? filter_.Byte(slot) : kFreeSlot;
}

size_t CuckooFilter::Batch::memory_bytes() const {
  constexpr size_t kBytesPerSlot = 48;
  return slots_.size() * kBytesPerSlot;
}

bool CuckooFilter::Batch::Contains(const Hash& hash) const {
  return FindInTables(*this, hash, hash.fingerprint).has_value();
}

bool CuckooFilter::Batch::Add(const Hash& hash) {
  if (newest_) slots_[newest_->first] = newest_->second;
  newest_.reset();
  Hash last_victim = hash;
  std::optional<Position> slot = FindInTables(*this, hash, kFreeSlot);
  if (!slot) slot = Displace(last_victim);
  const uint8_t fingerprint = slot ? last_victim.fingerprint : hash.fingerprint;
  if (!slot) slot = Grow(hash);
  if (!slot) return false;
  newest_.emplace(NumberOf(*slot), fingerprint);
  ++added_;
  return true;
}

// In the newest table, each fingerprint takes the slot of a victim, which goes to its other bucket.
// Returns a free slot for the last victim, which `hash` has become.
std::optional<PagedValue::Position> CuckooFilter::Batch::Displace(Hash& hash) {
  const size_t table = table_count_ - 1;
  std::unordered_map<size_t, uint8_t> replaced;  // A path may visit a slot again.
  for (uint64_t step = 0; step < shape().iterations; ++step) {
    const Position at = {table,
                         shape().BucketOffset(table, hash.bucket) + step % shape().bucket_size};
    std::swap(hash.fingerprint, replaced.try_emplace(NumberOf(at), Byte(at)).first->second);
    hash.bucket = OtherBucket(hash);
    if (const auto slot = FindInBucket(*this, table, hash.bucket, kFreeSlot)) {
      for (const auto& [number, fingerprint] : replaced) slots_[number] = fingerprint;
      return slot;
    }
  }
  return std::nullopt;
}

std::optional<PagedValue::Position> CuckooFilter::Batch::Grow(const Hash& hash) {
  const size_t bytes = last_table_bytes_ * shape().expansion;
  if (!filter_.tables().HasRoomFor(bytes) || table_count_ == PagedTables::kTablesMax ||
      filter_.tables().total_bytes() + growth_bytes_ + bytes > PagedTables::kBytesMax)
    return std::nullopt;
  last_table_bytes_ = bytes;
  growth_bytes_ += bytes;
  const size_t table = table_count_++;
  return Position{table, shape().BucketOffset(table, hash.bucket)};
}

void CuckooFilter::Insert(const Batch& batch) {
  while (table_count() < batch.table_count())
    AddTable(tables().table_bytes(table_count() - 1) * shape_.expansion);
  for (const auto& [number, fingerprint] : batch.slots_) SetByte(SlotOf(number), fingerprint);
  if (batch.newest_) SetByte(SlotOf(batch.newest_->first), batch.newest_->second);
  SetCounts(items_ + batch.added_, deletions_);
}

void CuckooFilter::Delete(Position slot) {
  SetByte(slot, kFreeSlot);
  // CF.LOADCHUNK can store more fingerprints than its header counted.
  SetCounts(items_ > 0 ? items_ - 1 : 0, deletions_ + 1);
  if (table_count() > 1 && deletions_ > items_ / 10) Compact();
}

void CuckooFilter::Compact() {
  int64_t budget = kCompactionSlotsMax;
  while (table_count() > 1 && EmptyTable(table_count() - 1, budget)) DropTable();
  SetCounts(items_, 0);
}

// Moves as many fingerprints as possible to older tables. Returns whether none is left.
bool CuckooFilter::EmptyTable(size_t table, int64_t& budget) {
  bool is_empty = true;
  for (size_t offset = 0; offset < tables().table_bytes(table); ++offset) {
    if (--budget < 0) return false;
    const uint8_t fingerprint = Byte({table, offset});
    if (fingerprint == kFreeSlot) continue;
    const Hash hash = {.bucket = offset / shape_.bucket_size, .fingerprint = fingerprint};
    std::optional<Position> slot;
    for (size_t older = 0; older < table && !slot; ++older) {
      slot = FindInTable(*this, older, hash, kFreeSlot);
      budget -= static_cast<int64_t>(2 * shape_.bucket_size);
    }
    if (slot) {
      SetByte(*slot, fingerprint);
      SetByte({table, offset}, kFreeSlot);
    } else {
      is_empty = false;
    }
  }
  return is_empty;
}

void CuckooFilter::SetCounts(uint64_t items, uint64_t deletions) {
  OnUndo<CuckooFilter>([old_items = items_, old_deletions = deletions_](CuckooFilter& filter) {
    filter.items_ = old_items;
    filter.deletions_ = old_deletions;
  });
  items_ = items;
  deletions_ = deletions;
}

size_t CuckooFilter::memory_bytes() const {
  return storage::AllocatedSize(sizeof(*this)) + tables().allocated_bytes();
}

// Little-endian:
//   items u64 | buckets u64 | deletions u64 | tables u64 | bucket size u16 | iterations u16 |
//   expansion u16
void CuckooFilter::EncodeHead(std::string& out) const {
  for (const uint64_t field : {items_, shape_.buckets, deletions_, uint64_t{table_count()}})
    base::PutInteger(field, out);
  for (const uint64_t field : {shape_.bucket_size, shape_.iterations, shape_.expansion})
    base::PutInteger(static_cast<uint16_t>(field), out);
}

std::unique_ptr<CuckooFilter> CuckooFilter::FromHead(std::string_view head) {
  base::Reader in(head);
  auto filter = std::make_unique<CuckooFilter>();
  filter->items_ = in.Take<uint64_t>();
  filter->shape_.buckets = in.Take<uint64_t>();
  filter->deletions_ = in.Take<uint64_t>();
  const auto count = in.Take<uint64_t>();
  filter->shape_.bucket_size = in.Take<uint16_t>();
  filter->shape_.iterations = in.Take<uint16_t>();
  filter->shape_.expansion = in.Take<uint16_t>();

  const std::vector<uint64_t> sizes = filter->shape_.TableSizes(count);
  if (!in.AtEnd() || sizes.empty()) return nullptr;
  for (const uint64_t bytes : sizes) filter->tables().DeclareTable(bytes);
  return filter;
}

std::unique_ptr<CuckooFilter> CuckooFilter::FromDumpHeader(std::string_view header) {
  constexpr size_t kHeadBytes = 38;
  // Some versions of Redis append an address.
  return FromHead(header.size() == kHeadBytes + 8 ? header.substr(0, kHeadBytes) : header);
}

// In RDB files:
//   tables | buckets | items | deletions | bucket size | iterations | expansion |
//   for each table: buckets | slots
bool CuckooFilter::Export(storage::StoredChunks* stored, storage::rdb::ModuleWriter& out) const {
  for (const uint64_t field : {uint64_t{table_count()}, shape_.buckets, items_, deletions_,
                               shape_.bucket_size, shape_.iterations, shape_.expansion}) {
    out.Unsigned(field);
  }
  for (size_t table = 0; table < table_count(); ++table) {
    out.Unsigned(tables().table_bytes(table) / shape_.bucket_size);
    if (!tables().WriteTable(table, stored, out)) return false;
  }
  return true;
}

storage::FamilyValuePtr CuckooFilter::ReadRdb(storage::rdb::ModuleReader& in, uint16_t version) {
  if (version != kRdbVersion) return nullptr;
  auto filter = std::make_unique<CuckooFilter>();
  Shape& shape = filter->shape_;
  const uint64_t count = in.Unsigned();
  for (uint64_t* field : {&shape.buckets, &filter->items_, &filter->deletions_, &shape.bucket_size,
                          &shape.iterations, &shape.expansion}) {
    *field = in.Unsigned();
  }
  const std::vector<uint64_t> sizes = shape.TableSizes(count);
  if (sizes.empty()) return nullptr;
  for (const uint64_t bytes : sizes) {
    if (in.Unsigned() != bytes / shape.bucket_size || in.BeginString() != bytes) return nullptr;
    filter->tables().DeclareTable(bytes);
    if (!filter->tables().ReadTable(in)) return nullptr;
  }
  return filter;
}

}  // namespace server::cuckoo
