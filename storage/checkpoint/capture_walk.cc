#include "storage/checkpoint/capture_walk.h"

#include <algorithm>
#include <cassert>
#include <span>
#include <utility>

#include "storage/checkpoint/compressed_rows.h"
#include "storage/keyspace/tiering/value_reference.h"
#include "storage/keyspace/value_codec.h"
#include "storage/types/element_buffer.h"

namespace storage {
namespace {

// A copy is cheaper than a frozen value, but a burst of small changes must not copy many values.
// Nobody asks for that memory, and one transaction may change values in all partitions of a node.
bool PrefersCopy(size_t item_bytes, size_t copied_bytes) {
  return item_bytes < (copied_bytes < (512 << 10) ? kLargeValueBytes : 16 << 10);
}

}  // namespace

CaptureWalk::CaptureWalk(Keyspace& keyspace, bool everything, const TierPlan& plan)
    : keyspace_(keyspace),
      state_(keyspace.state_),
      everything_(everything || state_.checkpoint_lost),
      places_(plan.places),
      adopts_(plan.adopts),
      places_small_(plan.places_small),
      places_bulky_(plan.places_bulky),
      emptied_(plan.emptied),
      dictionaries_(plan.dictionaries) {
  assert(state_.capture == nullptr);  // At most one at a time.
  for (const StoredDictionary& each : dictionaries_) dictionary_ids_[each.content.get()] = each.id;
  BeginEpoch();
  std::vector<int> databases = state_.databases_in_use;
  databases.push_back(kLedgerDatabase);
  std::ranges::sort(databases, {}, StoredNumberOf);
  for (const int index : databases) {
    part_of_[index] = parts_.size();
    parts_.push_back({index, index, std::exchange(keyspace.database(index).changes_, {})});
  }
  state_.checkpoint_lost = false;
  state_.capture = this;
}

CaptureWalk::~CaptureWalk() {
  state_.capture = nullptr;
  queued_.clear();  // Frozen values may be in the cleared tables.
  preserved_ = {};
  for (Part& each : parts_) state_.Release(each.cleared);
  if (succeeded_) return;
  // The set of captured keys is not recorded, so all keys count as dirty.
  state_.checkpoint_lost = true;
  for (const Part& each : parts_) {
    DatabaseChanges& later = keyspace_.database(each.database).changes_;
    // A later deletion of the whole database supersedes earlier tombstones.
    if (!later.deleted) later.tombstones.AddAll(each.changes.tombstones);
    later.deleted = later.deleted || each.changes.deleted;
  }
}

// The walk skips items of its own epoch, so an epoch must be unused when it begins. The epochs form
// two halves, and a half begins only when all dirty items have the last epoch of the other. A
// successful capture leaves them so. After a failed one, that takes a blocking scan.
void CaptureWalk::BeginEpoch() {
  const uint8_t last = state_.epoch;
  state_.epoch = static_cast<uint8_t>(last % UINT8_MAX + 1);
  if (!state_.checkpoint_lost || (last != UINT8_MAX / 2 && last != UINT8_MAX)) return;
  const auto renew = [last](const ItemHead& item) {
    if (item.epoch_ != 0) const_cast<ItemHead&>(item).epoch_ = last;
  };
  for (const int index : state_.databases_in_use)
    keyspace_.database(index).Scan(0, SIZE_MAX, renew);
  keyspace_.database(kLedgerDatabase).Scan(0, SIZE_MAX, renew);
}

bool CaptureWalk::IsPassed(size_t part, uint64_t hash) const {
  return part < part_ || (part == part_ && hash < position_);
}

bool CaptureWalk::IsWanted(const Part& part, const Item& item) const {
  if (item.epoch_ == state_.epoch) return false;
  if (TakesAll(part) || item.epoch_ != 0) return true;
  return item.is_placed() ? emptied_.contains(item.location().file) : adopts_ && Places(part, item);
}

bool CaptureWalk::Places(const Part& part, const Item& item) const {
  return places_ && !item.is_placed() && part.database != kLedgerDatabase &&
         IsMovable(item, places_small_) && (places_bulky_ || !IsBulky(item));
}

// Returns false for a value that the row must hold in another form.
bool CaptureWalk::EncodeIfCompressed(const Part& part, const Item& item, std::string& out) const {
  if (!item.is_compressed() || item.is_placed() || Places(part, item)) return false;
  const auto found = dictionary_ids_.find(&item.compressed().dictionary().content());
  if (found == dictionary_ids_.end()) return false;
  EncodeCompressedRow(item, found->second, out);
  return true;
}

void CaptureWalk::BeforeSwap(int database, int other) {
  auto first = part_of_.extract(database);
  auto second = part_of_.extract(other);
  if (first) part_of_[parts_[first.mapped()].now = other] = first.mapped();
  if (second) part_of_[parts_[second.mapped()].now = database] = second.mapped();
}

bool CaptureWalk::Awaits(int database_now, uint64_t hash, const Item& item) const {
  const auto found = part_of_.find(database_now);
  assert(found != part_of_.end());  // The item is older than the walk.
  return !IsPassed(found->second, hash) && IsWanted(parts_[found->second], item);
}

void CaptureWalk::BeforeChange(int database_now, uint64_t hash, Item& item) {
  if (!Awaits(database_now, hash, item)) return;
  const size_t at = part_of_.at(database_now);
  const int database = StoredNumberOf(parts_[at].database);
  // The item has the current epoch from now on, so it is preserved only once.
  item.set_flag(Item::kPersisted, true);
  PreservedRows::Value value;
  if (EncodeIfCompressed(parts_[at], item, value.encoded))
    return preserved_.AddValue(database, hash, item.key(), std::move(value));
  const size_t bytes = item.full_bytes();
  if (bytes <= PreservedRows::kSmallItemBytes || item.is_placed())
    return preserved_.Add(database, hash, item);
  if (item.is_compressed()) {
    EncodeValueHead(item, value.encoded);
    value.compressed = item.compressed().Clone();
  } else if (PrefersCopy(bytes, preserved_.copied_bytes())) {
    EncodeValue(item, value.encoded);
  } else {
    value.frozen = FrozenValue::Freeze(keyspace_, item);
  }
  preserved_.AddValue(database, hash, item.key(), std::move(value));
}

size_t CaptureWalk::preserved_bytes() const {
  size_t bytes = preserved_.copied_bytes() + preserved_.FrozenBytes();
  for (const Queued& row : queued_)
    bytes += row.value.frozen ? row.value.frozen->preserved_bytes() : 0;
  for (const Part& each : parts_) bytes += each.cleared ? each.cleared_bytes : 0;
  return bytes;
}

void CaptureWalk::OnClear(int database_now, const std::shared_ptr<Table>& table) {
  const auto found = part_of_.find(database_now);
  if (found == part_of_.end() || found->second < part_ || table->size() == 0) return;
  // Items added after an earlier Clear have the current epoch and are not part of this capture.
  Part& cleared = parts_[found->second];
  if (cleared.cleared) return;
  cleared.cleared = table;
  cleared.cleared_bytes = keyspace_.database(database_now).item_bytes();
}

void CaptureWalk::OnClearUndone(const Table& table) {
  for (Part& each : parts_) {
    if (each.cleared.get() == &table) each.cleared.reset();
  }
}

CaptureSlice CaptureWalk::Next(size_t bytes_max) {
  // Skipping clean data takes time too, so it is charged as bytes.
  constexpr size_t kSegmentCost = 16;
  constexpr size_t kBucketCost = 32;
  constexpr size_t kReviewedBucketCost = 256;  // Each of its items is a cache miss.
  CaptureSlice slice;
  // Large slices are for throughput. Small ones run between commands, and must not take longer.
  const bool in_bulk = everything_ && std::min(bytes_max, keyspace_.memory_bytes()) >= kBulkBytes;
  if (in_bulk) slice.rows_.reserve(kBulkBytes + kBulkBytes / 8);
  size_t looked = 0;
  while ((queued_.empty() || EmitQueued(slice, bytes_max)) && !done_ &&
         slice.bytes() + looked < bytes_max) {
    if (entering_) EnterDatabase(slice);
    const size_t rows_bytes_max = bytes_max - looked;
    Table& table = CurrentTable();
    wanted_.clear();
    uint64_t next_hash = 0;
    std::optional<uint64_t> segment_left;  // Set to a hash of the segment at its last bucket.
    if (table.size() != 0) {
      const Table::SegmentRange segment = table.SegmentAt(position_);
      next_hash = segment.next_hash;
      looked += kSegmentCost;
      if (SeesAll(part()) || segment.dirty) {
        if (in_bulk && position_ == segment.first_hash) Prefetch(table, segment);
        const Table::BucketRange bucket = table.BucketAt(position_);
        Collect(table, bucket);
        if (bucket.next_hash == next_hash) segment_left = bucket.first_hash;
        next_hash = bucket.next_hash;
        looked += SeesAll(part()) && !TakesAll(part()) ? kReviewedBucketCost : kBucketCost;
        if (next_hash != 0) Table::PrefetchItemsOf(table.BucketAt(next_hash).bucket);
      }
    }
    if (!Advance(slice, next_hash, rows_bytes_max)) continue;
    if (segment_left) table.RefreshDirty(*segment_left);
    if (next_hash == 0) LeaveDatabase();
  }
  return slice;
}

Table& CaptureWalk::CurrentTable() {
  return part().cleared ? *part().cleared : keyspace_.database(part().now).table_;
}

// Items and values are scattered in memory. Requesting a whole segment's lets the misses overlap.
void CaptureWalk::Prefetch(const Table& table, const Table::SegmentRange& segment) {
  constexpr size_t kLineBytes = 64;
  const auto prefetch = [](const void* start, size_t lines) {
    for (size_t i = 0; i < lines; ++i) {
      PrefetchLine(
          reinterpret_cast<const void*>(reinterpret_cast<uintptr_t>(start) + i * kLineBytes));
    }
  };
  const std::span buckets(table.BucketAt(segment.first_hash).bucket, Table::kBuckets);
  prefetch(table.BucketAt(segment.next_hash).bucket, Table::kBuckets);
  for (Bucket& bucket : buckets) {
    Table::ForEachIn(&bucket, [&](const Table::SlotRef& ref) { prefetch(ref.item(), 2); });
  }
  for (Bucket& bucket : buckets) {
    Table::ForEachIn(&bucket, [&](const Table::SlotRef& ref) {
      const Item& item = *ref.item();
      if (item.is_placed()) return;
      if (item.is_compressed()) {
        prefetch(&item.compressed(), 4);
      } else if (item.type() == Type::kString) {
        prefetch(item.string().data(), std::min<size_t>(item.string().size() / kLineBytes + 1, 16));
      } else {
        const auto word = reinterpret_cast<uintptr_t>(item.pointer());
        prefetch(reinterpret_cast<const void*>(word & ElementBuffer::kAddressMask),
                 item.type() == Type::kHash ? 5 : 2);
      }
    });
  }
}

void CaptureWalk::Collect(const Table& table, const Table::BucketRange& range) {
  Table::ForEachIn(range.bucket, [&](const Table::SlotRef& ref) {
    if (!SeesAll(part()) && !ref.dirty()) return;
    const Item* item = ref.item();
    if (!IsWanted(part(), *item)) return;
    // After a merge, or between two slices, a bucket may begin before position_.
    const uint64_t hash = table.HashOf(item);
    if (hash >= position_) wanted_.push_back({hash, item->key(), ref});
  });
  std::sort(wanted_.begin(), wanted_.end(), [](const Wanted& a, const Wanted& b) {
    return a.hash != b.hash ? a.hash < b.hash : a.key < b.key;
  });
}

// Merges the table's wanted items, the preserved items and the tombstones below `next_hash` (0: the
// end of the database), and advances to it. Returns false if the slice fills up first, or a queued
// row must come first.
bool CaptureWalk::Advance(CaptureSlice& slice, uint64_t next_hash, size_t rows_bytes_max) {
  const uint64_t last_hash = next_hash - 1;
  std::optional<uint64_t> emitted;
  for (size_t next_wanted = 0;;) {
    const Wanted* wanted = next_wanted < wanted_.size() ? &wanted_[next_wanted] : nullptr;
    const bool has_preserved = !preserved_.empty() &&
                               preserved_.database() == StoredNumberOf(part().database) &&
                               preserved_.hash() <= last_hash;
    const bool has_tombstone = !tombstone_->done() && tombstone_->hash() <= last_hash;
    if (wanted == nullptr && !has_preserved && !has_tombstone) break;

    RowKey least;
    bool has_least = false;
    const auto consider = [&](const RowKey& key) {
      if (!has_least || key < least) least = key;
      has_least = true;
    };
    if (wanted != nullptr) consider({wanted->hash, wanted->key});
    if (has_preserved) consider({preserved_.hash(), preserved_.key()});
    if (has_tombstone) consider({tombstone_->hash(), tombstone_->key()});
    // Stop only between two hashes: a key may be preserved later for any hash from position_ on.
    if ((slice.bytes() >= rows_bytes_max || !queued_.empty()) && emitted &&
        *emitted != least.hash) {
      position_ = least.hash;
      return false;
    }
    emitted = least.hash;
    const bool from_table = wanted != nullptr && RowKey{wanted->hash, wanted->key} == least;
    const bool from_preserved =
        has_preserved && RowKey{preserved_.hash(), preserved_.key()} == least;
    const bool is_deleted = has_tombstone && RowKey{tombstone_->hash(), tombstone_->key()} == least;
    assert(!(from_table && from_preserved));  // A preserved item has the current epoch.
    if (from_table) {
      EmitItem(slice, *wanted);
      ++next_wanted;
    } else if (from_preserved) {
      EmitPreserved(slice);
    } else {
      EmitEncoded(slice, least, {});
    }
    // A key deleted and re-created before the capture has a row, which supersedes its tombstone.
    if (is_deleted) tombstone_->Advance();
  }
  position_ = next_hash;
  return true;
}

void CaptureWalk::EmitItem(CaptureSlice& slice, const Wanted& wanted) {
  Item* item = wanted.ref.item();
  const bool is_small =
      item->is_placed() || item->is_compressed() || item->memory_bytes() < kLargeValueBytes;
  const auto encode = [&](std::string& out) {
    if (EncodeIfCompressed(part(), *item, out)) return;
    if (Places(part(), *item)) out.push_back(kMovableMark);
    if (is_small) EncodeRow(*item, out);
  };
  if (is_small && queued_.empty()) {
    encode(slice.BeginRow(CaptureSlice::Kind::kPut, part().database, wanted.hash, wanted.key));
    slice.EndRow();
  } else {
    PreservedRows::Value value;
    encode(value.encoded);
    if (!is_small) value.frozen = FrozenValue::Freeze(keyspace_, *item);
    Queue({wanted.hash, wanted.key}, std::move(value));
  }
  item->epoch_ = 0;
  item->set_flag(Item::kPersisted, true);
  wanted.ref.Clean();
}

void CaptureWalk::EmitPreserved(CaptureSlice& slice) {
  const uint64_t hash = preserved_.hash();
  if (const std::string_view value = preserved_.small_value(); !value.empty()) {
    EmitEncoded(slice, {hash, preserved_.key()}, value);
    preserved_.Pop();
    return;
  }
  const std::string key(preserved_.key());
  PreservedRows::Value value = preserved_.Pop();
  if (value.compressed) value.compressed->AppendTo(value.encoded);
  if (value.frozen) return Queue({hash, key}, std::move(value));
  EmitEncoded(slice, {hash, key}, value.encoded);
}

// An empty value deletes the row.
void CaptureWalk::EmitEncoded(CaptureSlice& slice, const RowKey& row, std::string_view value) {
  using Kind = CaptureSlice::Kind;
  if (!queued_.empty()) return Queue(row, {.encoded = std::string(value)});
  slice.BeginRow(value.empty() ? Kind::kDelete : Kind::kPut, part().database, row.hash, row.key) +=
      value;
  slice.EndRow();
}

void CaptureWalk::Queue(const RowKey& row, PreservedRows::Value value) {
  queued_.push_back({part().database, row.hash, std::string(row.key), std::move(value)});
}

// Returns true once the queue is empty.
bool CaptureWalk::EmitQueued(CaptureSlice& slice, size_t bytes_max) {
  using Kind = CaptureSlice::Kind;
  for (; !queued_.empty(); queued_.pop_front()) {
    if (slice.bytes() >= bytes_max) return false;
    const size_t piece_bytes = std::min(bytes_max - slice.bytes(), kCheckpointPieceBytes);
    Queued& row = queued_.front();
    const std::string& encoded = row.value.encoded;
    FrozenValue* const frozen = row.value.frozen.get();
    const Kind kind = frozen != nullptr || !encoded.empty() ? Kind::kPut : Kind::kDelete;
    std::string& out = slice.BeginRow(kind, row.database, row.hash, row.key);
    if (row.offset == 0) out += encoded;
    const bool continues = frozen != nullptr && !frozen->Encode(piece_bytes, out);
    row.offset += slice.EndPiece(row.offset, continues);
    if (continues) return false;
  }
  if (part_ != 0) state_.Release(parts_[part_ - 1].cleared);
  return true;
}

void CaptureWalk::EnterDatabase(CaptureSlice& slice) {
  entering_ = false;
  tombstone_.emplace(part().changes.tombstones);
  if (!part().changes.deleted) return;
  slice.BeginRow(CaptureSlice::Kind::kDeleteDatabase, part().database, 0, {});
  slice.EndRow();
}

void CaptureWalk::LeaveDatabase() {
  if (queued_.empty()) state_.Release(part().cleared);
  done_ = ++part_ == parts_.size();
  position_ = 0;
  entering_ = true;
}

// A clean item is unchanged since this walk has read it.
void CaptureWalk::Apply(std::span<const Relocation> relocations) {
  assert(state_.undo == nullptr);
  for (const Relocation& relocation : relocations) {
    const Part& its = *std::ranges::find(parts_, relocation.database, &Part::database);
    Database& database = keyspace_.database(its.now);
    Item* item = database.LookUp({relocation.key, relocation.hash}).item;
    if (item == nullptr || item->location().id() != relocation.from.id()) continue;
    if (relocation.from.file == 0 && item->epoch_ != 0) continue;
    if (item->lacks_value()) keyspace_.tier().SetUnreadable(its.now, *item, false);
    keyspace_.tier().AddFile(relocation.file);
    database.SetLocation(item, relocation.hash, relocation.to);
  }
}

void CaptureWalk::Succeed() {
  assert(done());
  keyspace_.tier().set_adopted(places_);
  keyspace_.tier().ReleaseEmptyFiles(&emptied_);
  succeeded_ = true;
}

}  // namespace storage
