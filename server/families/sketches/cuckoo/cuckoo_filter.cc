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

}  // namespace

const storage::FamilyType CuckooFilter::kType = {"MBbloomCF", kRdbVersion, Build<FromHead>, ReadRdb,
                                                 StoredToRdb<FromHead>};

CuckooFilter::Hash CuckooFilter::Hash::Of(std::string_view item) {
  const uint64_t hash = base::MurmurHash64A(item, 0);
  return {.bucket = hash, .fingerprint = static_cast<uint8_t>(hash % 255 + 1)};
}

// Returns nothing if the shape is invalid or the tables are beyond the limits.
std::vector<uint64_t> CuckooFilter::Shape::TableSizes(uint64_t count) const {
  if (!std::has_single_bit(buckets) || buckets > kTableBytesMax) return {};
  if (bucket_size > kBucketSizeMax || count > kTablesMax) return {};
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

std::optional<PagedValue::Position> CuckooFilter::FindInBucket(size_t table, uint64_t bucket,
                                                               uint8_t wanted) const {
  const size_t first = shape_.BucketOffset(table, bucket);
  for (size_t offset = first; offset < first + shape_.bucket_size; ++offset) {
    if (Byte({table, offset}) == wanted) return Position{table, offset};
  }
  return std::nullopt;
}

std::optional<PagedValue::Position> CuckooFilter::FindInTable(size_t table, const Hash& hash,
                                                              uint8_t wanted) const {
  if (const auto slot = FindInBucket(table, hash.bucket, wanted)) return slot;
  return FindInBucket(table, OtherBucket(hash), wanted);
}

// The largest table comes first. Items that collide in it collide in all smaller tables too, so
// deleting the match of another item there leaves that item a match.
std::optional<PagedValue::Position> CuckooFilter::Find(const Hash& hash) const {
  for (size_t table = table_count(); table-- > 0;) {
    if (const auto slot = FindInTable(table, hash, hash.fingerprint)) return slot;
  }
  return std::nullopt;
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

std::optional<CuckooFilter::Insertion> CuckooFilter::PlanInsertion(const Hash& hash) const {
  for (size_t table = table_count(); table-- > 0;) {
    if (const auto slot = FindInTable(table, hash, kFreeSlot))
      return Insertion{*slot, hash.fingerprint};
  }
  if (std::optional<Insertion> insertion = PlanDisplacement(hash)) return insertion;
  const size_t next = table_count();
  if (!HasRoomFor(table_bytes(next - 1) * shape_.expansion)) return std::nullopt;
  return Insertion{{next, shape_.BucketOffset(next, hash.bucket)}, hash.fingerprint};
}

// In the newest table, each fingerprint takes the slot of a victim, which goes to its other bucket.
std::optional<CuckooFilter::Insertion> CuckooFilter::PlanDisplacement(Hash hash) const {
  const size_t table = table_count() - 1;
  std::unordered_map<size_t, uint8_t> replaced;  // A path may visit a slot again.
  for (uint64_t step = 0; step < shape_.iterations; ++step) {
    const size_t offset = shape_.BucketOffset(table, hash.bucket) + step % shape_.bucket_size;
    std::swap(hash.fingerprint, replaced.try_emplace(offset, Byte({table, offset})).first->second);
    hash.bucket = OtherBucket(hash);
    if (const auto slot = FindInBucket(table, hash.bucket, kFreeSlot))
      return Insertion{*slot, hash.fingerprint, {replaced.begin(), replaced.end()}};
  }
  return std::nullopt;
}

size_t CuckooFilter::GrowthFor(const Insertion& insertion) const {
  const size_t table = insertion.slot.table;
  return table == table_count() ? table_bytes(table - 1) * shape_.expansion : 0;
}

void CuckooFilter::Insert(const Insertion& insertion) {
  const size_t table = insertion.slot.table;
  if (table == table_count()) AddTable(GrowthFor(insertion));
  for (const auto& [offset, fingerprint] : insertion.replaced)
    SetByte({table, offset}, fingerprint);
  SetByte(insertion.slot, insertion.fingerprint);
  SetCounts(items_ + 1, deletions_);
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
  for (size_t offset = 0; offset < table_bytes(table); ++offset) {
    if (--budget < 0) return false;
    const uint8_t fingerprint = Byte({table, offset});
    if (fingerprint == kFreeSlot) continue;
    const Hash hash = {.bucket = offset / shape_.bucket_size, .fingerprint = fingerprint};
    std::optional<Position> slot;
    for (size_t older = 0; older < table && !slot; ++older) {
      slot = FindInTable(older, hash, kFreeSlot);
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
  return storage::AllocatedSize(sizeof(*this)) + allocated_bytes();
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
  for (const uint64_t bytes : sizes) filter->DeclareTable(bytes);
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
    out.Unsigned(table_bytes(table) / shape_.bucket_size);
    if (!WriteTable(table, stored, out)) return false;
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
    filter->DeclareTable(bytes);
    if (!filter->ReadTable(in)) return nullptr;
  }
  return filter;
}

}  // namespace server::cuckoo
