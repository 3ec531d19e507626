#include "server/families/sketches/top_k/sketch.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "base/little_endian.h"
#include "base/memory_budget.h"
#include "base/murmur_hash.h"
#include "base/random.h"
#include "server/families/sketches/top_k/decay.h"
#include "storage/rdb/module_data.h"
#include "storage/types/record_sizes.h"
#include "storage/types/size_class.h"

namespace server::top_k {
namespace {

constexpr uint32_t kFingerprintSeed = 1919;
constexpr size_t kEntriesPerChunk = 512;

struct Bucket {
  uint32_t fingerprint = 0;
  uint32_t count = 0;
};

// An entry of the heap in an RDB file.
struct RdbEntry {
  uint32_t fingerprint = 0;
  uint32_t item_size = 0;
  uint64_t address = 0;  // In the process that wrote it.
  uint32_t count = 0;
  uint32_t padding = 0;
};
static_assert(sizeof(RdbEntry) == 24);

uint32_t FingerprintOf(std::string_view item) { return base::MurmurHash2(item, kFingerprintSeed); }

PagedValue::Position BucketOf(const Shape& shape, std::string_view item, uint32_t row) {
  const size_t column = base::MurmurHash2(item, row) % static_cast<uint32_t>(shape.width);
  return {0, (row * shape.width + column) * sizeof(Bucket)};
}

using EntryVisitor = base::FunctionRef<void(std::string_view item, uint32_t count)>;

// `index` counts only the chunks of entries. Returns false if the chunk is malformed.
bool VisitEntries(const Shape& shape, size_t index, std::string_view chunk, EntryVisitor visit) {
  base::Reader in(chunk);
  for (size_t left = std::min<size_t>(kEntriesPerChunk, shape.k - index * kEntriesPerChunk);
       left > 0; --left) {
    const auto count = in.Take<uint32_t>();
    visit(in.TakeBytes(in.Take<uint32_t>()), count);
  }
  return in.AtEnd();
}

size_t EntryChunks(const Shape& shape) {
  return (shape.k + kEntriesPerChunk - 1) / kEntriesPerChunk;
}

template <typename T>
std::string_view BytesOf(const T* first, size_t count) {
  return {reinterpret_cast<const char*>(first), count * sizeof(T)};
}

Sketch& AsSketch(storage::FamilyValue& value) { return static_cast<Sketch&>(value); }

}  // namespace

const storage::FamilyType Sketch::kType = {.name = "TopK-TYPE",
                                           .rdb_version = 0,
                                           .build = Build<FromHead>,
                                           .read_rdb = ReadRdb,
                                           .stored_to_rdb = StoredToRdb<FromHead>};

bool Shape::IsValid() const {
  return k >= 1 && k <= kItemsMax && depth >= 1 && depth <= kDepthMax && width >= 1 &&
         width <= kBucketsMax / depth && decay > 0 && decay <= 1;
}

size_t Shape::memory_bytes() const {
  return width * depth * sizeof(Bucket) + k * sizeof(Sketch::Entry);
}

Sketch::Sketch(const Shape& shape, Unloaded /*tag*/) : shape_(shape) {
  assert(shape.IsValid());
  tables().DeclareTable(shape.width * shape.depth * sizeof(Bucket));
  heap_.reserve(shape.k);
}

Sketch::Sketch(const Shape& shape) : Sketch(shape, Unloaded()) {
  tables().AllocatePages();
  heap_.resize(shape.k);
}

std::optional<Sketch::Entry> Sketch::Add(std::string_view item, uint32_t increment) {
  if (increment == 0) return std::nullopt;
  const uint32_t fingerprint = FingerprintOf(item);
  const uint32_t count = AddToBuckets(item, fingerprint, increment);
  if (count == 0 || count < heap_[0].count) return std::nullopt;

  if (const std::optional<size_t> index = Find(item, fingerprint)) {
    SetCount(*index, count);
    Sift(*index);
    return std::nullopt;
  }
  Entry expelled = Replace(0, {fingerprint, count, {item.begin(), item.end()}});
  Sift(0);
  if (expelled.count == 0) return std::nullopt;
  return expelled;
}

uint32_t Sketch::Count(std::string_view item) const {
  const uint32_t fingerprint = FingerprintOf(item);
  uint32_t count = 0;
  for (uint32_t row = 0; row < shape_.depth; ++row) {
    const auto bucket = base::GetInteger<Bucket>(tables().At(BucketOf(shape_, item, row)));
    if (bucket.fingerprint == fingerprint) count = std::max(count, bucket.count);
  }
  return count;
}

bool Sketch::IsListed(std::string_view item) const {
  return Find(item, FingerprintOf(item)).has_value();
}

std::vector<const Sketch::Entry*> Sketch::List() const {
  std::vector<const Entry*> entries;
  entries.reserve(listed_);
  for (const Entry& entry : heap_) {
    if (entry.count > 0) entries.push_back(&entry);
  }
  std::sort(entries.begin(), entries.end(), [](const Entry* a, const Entry* b) {
    return a->count != b->count ? a->count > b->count : a < b;
  });
  return entries;
}

// Returns the item's new estimate.
uint32_t Sketch::AddToBuckets(std::string_view item, uint32_t fingerprint, uint32_t increment) {
  OnUndo<Sketch>([](Sketch& sketch) { --sketch.draws_; });
  uint64_t random = uint64_t{draws_++} << 32 | fingerprint;
  uint32_t estimate = 0;
  for (uint32_t row = 0; row < shape_.depth; ++row) {
    const Position position = BucketOf(shape_, item, row);
    auto bucket = base::GetInteger<Bucket>(tables().At(position));
    if (bucket.count == 0 || bucket.fingerprint == fingerprint) {
      bucket = {fingerprint, bucket.count + std::min(increment, UINT32_MAX - bucket.count)};
    } else {
      const Contest left = Decay({.count = bucket.count, .occurrences = increment}, shape_.decay,
                                 base::NextRandom(random));
      if (left.count == bucket.count) continue;
      bucket.count = left.count;
      if (left.count == 0) bucket = {fingerprint, left.occurrences};
    }
    Write(position, BytesOf(&bucket, 1));
    if (bucket.fingerprint == fingerprint) estimate = std::max(estimate, bucket.count);
  }
  return estimate;
}

std::optional<size_t> Sketch::Find(std::string_view item, uint32_t fingerprint) const {
  // The most frequent items are near the end.
  for (size_t index = heap_.size(); index-- > 0;) {
    const Entry& entry = heap_[index];
    if (entry.fingerprint == fingerprint && entry.count > 0 && entry.item() == item) return index;
  }
  return std::nullopt;
}

// An entry sinks below its equals, so that the oldest of them is expelled first. It rises if its
// buckets have decayed.
void Sketch::Sift(size_t index) {
  for (; index > 0 && heap_[index].count < heap_[(index - 1) / 2].count; index = (index - 1) / 2)
    Swap(index, (index - 1) / 2);
  for (size_t child = 2 * index + 1; child < heap_.size(); child = 2 * index + 1) {
    if (child + 1 < heap_.size() && heap_[child + 1].count < heap_[child].count) ++child;
    if (heap_[child].count > heap_[index].count) return;
    Swap(index, child);
    index = child;
  }
}

void Sketch::LoadEntry(std::string_view item, uint32_t count) {
  heap_.emplace_back();
  if (count > 0)
    Replace(heap_.size() - 1, {FingerprintOf(item), count, {item.begin(), item.end()}});
}

void Sketch::Preserve(size_t index) {
  tables().views().BeforeReplace(tables().page_count() + index,
                                 [&](std::string& out) { heap_[index].Encode(out); });
}

void Sketch::SetCount(size_t index, uint32_t count) {
  Preserve(index);
  const uint32_t old = std::exchange(heap_[index].count, count);
  if (journal() != nullptr)
    journal()->Add([index, old](FamilyValue& value) { AsSketch(value).SetCount(index, old); });
}

Sketch::Entry Sketch::Replace(size_t index, Entry entry) {
  Preserve(index);
  if (entry.count > 0) ++listed_;
  item_bytes_ += storage::AllocatedSize(entry.bytes.size());
  Entry old = std::exchange(heap_[index], std::move(entry));
  if (old.count > 0) --listed_;
  item_bytes_ -= storage::AllocatedSize(old.bytes.size());
  if (journal() != nullptr)
    journal()->Add([index, old](FamilyValue& value) { AsSketch(value).Replace(index, old); });
  return old;
}

void Sketch::Swap(size_t index, size_t other) {
  Preserve(index);
  Preserve(other);
  std::swap(heap_[index], heap_[other]);
  if (journal() != nullptr)
    journal()->Add([index, other](FamilyValue& value) { AsSketch(value).Swap(index, other); });
}

size_t Sketch::memory_bytes() const {
  return storage::AllocatedSize(sizeof(Sketch)) + tables().allocated_bytes() +
         storage::AllocatedSize(heap_.size() * sizeof(Entry)) + item_bytes_;
}

// This is O(k), like adding an item.
size_t Sketch::ItemBytesMax(size_t count) const {
  if (item_bytes_ < base::kUnreservedBytes) return item_bytes_;  // Not worth a scan.
  size_t longest = 0;
  for (const Entry& entry : heap_) longest = std::max(longest, entry.bytes.size());
  return std::min(item_bytes_, count * longest);
}

size_t Sketch::longest_piece_bytes() const {
  if (item_bytes_ < storage::kLongRecordBytes) return item_bytes_;
  size_t longest = 0;
  size_t bytes = 0;
  for (size_t index = 0; index < heap_.size(); ++index) {
    bytes = (index % kEntriesPerChunk == 0 ? 0 : bytes) + heap_[index].bytes.size();
    longest = std::max(longest, bytes);
  }
  return longest;
}

// The head, little-endian:
//   k u64 | width u64 | depth u64 | decay f64 | draws u32
void Sketch::EncodeHead(std::string& out) const {
  for (const uint64_t number : {shape_.k, shape_.width, shape_.depth})
    base::PutInteger(number, out);
  base::PutInteger(shape_.decay, out);
  base::PutInteger(draws_, out);
}

size_t Sketch::chunk_count() const { return tables().page_count() + EntryChunks(shape_); }

// The chunks of buckets come first, and then those of the heap:
//   for each bucket: fingerprint u32 | count u32
//   for each entry:  count u32 | size u32 | item
void Sketch::EncodeChunk(size_t index, std::string& out) const {
  if (index < tables().page_count()) return PagedValue::EncodeChunk(index, out);
  const size_t first = (index - tables().page_count()) * kEntriesPerChunk;
  for (size_t at = first; at < std::min(first + kEntriesPerChunk, heap_.size()); ++at)
    heap_[at].Encode(out);
}

void Sketch::Entry::Encode(std::string& out) const {
  base::PutInteger(count, out);
  base::PutInteger(static_cast<uint32_t>(bytes.size()), out);
  out += item();
}

std::unique_ptr<storage::FamilyView> Sketch::Freeze(storage::FamilyView::Kind /*kind*/) const {
  const auto encode = [this](FrozenParts& parts, size_t index, std::string& out) {
    if (index < tables().page_count()) return tables().TakePage(parts, index, out);
    const size_t first = (index - tables().page_count()) * kEntriesPerChunk;
    for (size_t at = first; at < std::min(first + kEntriesPerChunk, heap_.size()); ++at) {
      parts.Take(
          tables().page_count() + at, [&](std::string& to) { heap_[at].Encode(to); }, out);
    }
  };
  return FreezeChunks(*this, tables().views(), tables().page_count() + heap_.size(), encode);
}

bool Sketch::LoadChunk(size_t index, std::string_view chunk) {
  if (index < tables().page_count()) return PagedValue::LoadChunk(index, chunk);
  return VisitEntries(shape_, index - tables().page_count(), chunk,
                      std::bind_front(&Sketch::LoadEntry, this));
}

std::unique_ptr<Sketch> Sketch::FromHead(std::string_view head) {
  base::Reader in(head);
  const Shape shape = {.k = in.Take<uint64_t>(),
                       .width = in.Take<uint64_t>(),
                       .depth = in.Take<uint64_t>(),
                       .decay = in.Take<double>()};
  const auto draws = in.Take<uint32_t>();
  if (!in.AtEnd() || !shape.IsValid()) return nullptr;
  auto sketch = std::make_unique<Sketch>(shape, Unloaded());
  sketch->draws_ = draws;
  return sketch;
}

// In an RDB file:
//   k | width | depth | decay | string of buckets | string of RdbEntry | each item, with a NUL
//
// Redis has no field for the generator. It travels in the padding of the first entry, so that a
// restored value continues exactly as the original does.
bool Sketch::Export(storage::StoredChunks* stored, storage::rdb::ModuleWriter& out) const {
  for (const uint64_t number : {shape_.k, shape_.width, shape_.depth}) out.Unsigned(number);
  out.Double(shape_.decay);
  if (!tables().WriteTable(0, stored, out)) return false;
  const auto for_each_entry = [&](EntryVisitor visit) {
    for (const Entry& entry : heap_) visit(entry.item(), entry.count);
    for (size_t index = 0; stored != nullptr && index < EntryChunks(shape_); ++index) {
      if (!VisitEntries(shape_, index, ReadChunk(*stored, tables().page_count() + index), visit))
        return false;
    }
    return true;
  };
  std::vector<RdbEntry> entries;
  entries.reserve(shape_.k);
  const bool ok = for_each_entry([&](std::string_view item, uint32_t count) {
    entries.push_back({.fingerprint = count > 0 ? FingerprintOf(item) : 0,
                       .item_size = static_cast<uint32_t>(item.size()),
                       .count = count,
                       .padding = entries.empty() ? draws_ : 0});
  });
  if (!ok) return false;
  out.String(BytesOf(entries.data(), entries.size()));
  return for_each_entry(
      [&](std::string_view item, uint32_t) { out.String(std::string(item) + '\0'); });
}

// The order of the heap is not checked: a wrong one only makes Add expel another item.
storage::FamilyValuePtr Sketch::ReadRdb(storage::rdb::ModuleReader& in, uint16_t version) {
  const Shape shape = {
      .k = in.Unsigned(), .width = in.Unsigned(), .depth = in.Unsigned(), .decay = in.Double()};
  if (version != kType.rdb_version || !shape.IsValid()) return nullptr;
  auto sketch = std::make_unique<Sketch>(shape, Unloaded());
  if (in.BeginString() != sketch->tables().total_bytes() || !sketch->tables().ReadTable(in))
    return nullptr;
  const std::string entries(in.String());
  if (entries.size() != shape.k * sizeof(RdbEntry)) return nullptr;

  base::Reader reader(entries);
  for (size_t index = 0; index < shape.k; ++index) {
    const auto entry = reader.Take<RdbEntry>();
    if (index == 0) sketch->draws_ = entry.padding;
    std::string_view item = in.String();
    if (item.ends_with('\0')) item.remove_suffix(1);
    sketch->LoadEntry(item, entry.count);
  }
  if (!in.ok()) return nullptr;
  return sketch;
}

}  // namespace server::top_k
