// Maps keys to items by extendible hashing. A directory, indexed by the top bits of the hash,
// points to segments of 64 buckets. In a segment of depth d, the 6 bits after the d shared ones
// choose the bucket. Buckets are therefore in hash order, even while segments split and merge, and
// a hash serves as an iteration position.
//
// A bucket is one cache line of seven slots. A slot's upper 16 bits, which no address uses, keep 16
// bits of the hash: a split moves items without touching them, and a wrong key is almost never
// touched either.
//
// The table does not own its items: a key with an expiry is in two tables.
#pragma once

#include <bit>
#include <cassert>
#include <cstdint>
#include <cstring>
#include <memory>
#include <utility>

#include "storage/keyspace/item.h"
#include "storage/keyspace/prefetch.h"

namespace storage {

class Mover;

static_assert(std::endian::native == std::endian::little, "Bucket::Matches reads bytes as a word.");

struct alignas(64) Bucket {
  static constexpr int kSlots = 7;
  static constexpr uint8_t kChained = 0x80;
  static constexpr uint8_t kDirtyMask = 0x7f;

  uint64_t slots[kSlots];
  uint8_t fingerprints[kSlots];  // 0: the slot is free, or holds the next bucket.
  uint8_t marks;                 // A dirty bit for each slot; kChained: the last slot is a Bucket*.

  bool chained() const { return (marks & kChained) != 0; }
  Bucket* next() const { return reinterpret_cast<Bucket*>(slots[kSlots - 1]); }

  // The slots whose fingerprint is `fingerprint`, as bit 7 of the byte of each.
  uint64_t Matches(uint8_t fingerprint) const {
    uint64_t word;
    std::memcpy(&word, fingerprints, sizeof(word));
    constexpr uint64_t kLow7 = 0x7f7f'7f7f'7f7f'7f7fULL;
    const uint64_t difference = word ^ (0x0101'0101'0101'0101ULL * fingerprint);
    // Exact for each byte: no borrow crosses into a neighbour. The marks are not a fingerprint.
    return ~(((difference & kLow7) + kLow7) | difference | kLow7) & 0x00ff'ffff'ffff'ffffULL;
  }
};
static_assert(sizeof(Bucket) == 64);

class Table {
 public:
  static constexpr int kBucketBits = 6;
  static constexpr int kBuckets = 1 << kBucketBits;
  static constexpr uint32_t kSplitItems = kBuckets * Bucket::kSlots;
  // Counts both buddies together.
  static constexpr uint32_t kMergeItems = kBuckets * Bucket::kSlots * 2 / 5;
  static constexpr int kDepthMax = 40;

  // Refers to an item's slot. Valid until the next Insert or Erase.
  struct SlotRef {
    Bucket* bucket = nullptr;
    int slot = 0;

    explicit operator bool() const { return bucket != nullptr; }
    Item* item() const { return ItemOf(bucket->slots[slot]); }
    bool dirty() const { return (bucket->marks >> slot & 1) != 0; }
    void Clean() const { bucket->marks = static_cast<uint8_t>(bucket->marks & ~(1U << slot)); }
    // `other` must have the same key.
    void Replace(Item* other) const {
      bucket->slots[slot] = (bucket->slots[slot] & kTagMask) | Address(other);
    }
  };

  // A bucket or segment with its hash range [first_hash, next_hash). A `next_hash` of 0 means the
  // end of the hash space.
  struct BucketRange {
    Bucket* bucket;
    uint64_t first_hash;
    uint64_t next_hash;
  };
  struct SegmentRange {
    uint64_t first_hash;
    uint64_t next_hash;
    bool dirty;
  };

  // The table tracks its own memory in `*account`, which must outlive it.
  Table(uint64_t hash_seed, size_t* account) : hash_seed_(hash_seed), account_(account) {}
  ~Table() { FreeSegments(); }
  Table(const Table&) = delete;
  Table& operator=(const Table&) = delete;

  // Takes the contents of `other` and leaves it empty.
  void TakeFrom(Table& other);

  size_t size() const { return size_; }
  uint64_t hash_seed() const { return hash_seed_; }
  size_t segments() const { return segments_; }
  size_t memory_bytes() const { return memory_bytes_; }

  SlotRef Find(uint64_t hash, std::string_view key) const {
    if (size_ == 0) return {};
    const uint8_t fingerprint = Fingerprint(hash);
    const uint64_t tag = Tag(hash);
    for (Bucket* bucket = BucketOf(hash);; bucket = bucket->next()) {
      for (uint64_t matches = bucket->Matches(fingerprint); matches != 0; matches &= matches - 1) {
        const int slot = std::countr_zero(matches) >> 3;
        const uint64_t raw = bucket->slots[slot];
        if ((raw & kTagMask) == tag && ItemOf(raw)->key() == key) return {bucket, slot};
      }
      if (!bucket->chained()) return {};
    }
  }
  // Visits the items that may have this hash, without touching the others.
  void ForEachLike(uint64_t hash, const auto& visit) const {
    if (size_ == 0) return;
    ForEachIn(BucketOf(hash), [&](const SlotRef& ref) {
      if (ref.bucket->fingerprints[ref.slot] == Fingerprint(hash)) visit(*ref.item());
    });
  }
  // Finds an item by its address. It must be in the table.
  SlotRef FindItem(uint64_t hash, const Item* item) const;

  void PrefetchDirectory(uint64_t hash) const {
    if (size_ != 0) PrefetchLine(&entries_[IndexOf(hash)]);
  }
  void Prefetch(uint64_t hash) const {
    if (size_ != 0) PrefetchLine(BucketOf(hash));
  }
  void PrefetchItem(uint64_t hash, size_t lines = 1) const {
    if (const Item* item = Guess(hash)) PrefetchBytes(item, lines * kCacheLineBytes);
  }
  // The item that probably has this hash, or null. It ignores chained buckets, which are rare.
  const Item* Guess(uint64_t hash) const {
    if (size_ == 0) return nullptr;
    const Bucket* bucket = BucketOf(hash);
    const uint64_t matches = bucket->Matches(Fingerprint(hash));
    return matches == 0 ? nullptr : ItemOf(bucket->slots[std::countr_zero(matches) >> 3]);
  }

  // The key must not be there.
  void Insert(uint64_t hash, Item* item, bool dirty);
  void Erase(const SlotRef& ref, uint64_t hash);
  void MarkDirty(const SlotRef& ref, uint64_t hash) {
    ref.bucket->marks = static_cast<uint8_t>(ref.bucket->marks | 1U << ref.slot);
    InfoOf(hash).dirty = true;
  }

  BucketRange BucketAt(uint64_t position) const;    // The table must not be empty.
  SegmentRange SegmentAt(uint64_t position) const;  // The same.
  // Recomputes the dirty flag of the segment at `position`. A walk calls it at the segment's end.
  void RefreshDirty(uint64_t position);

  // Visits every occupied slot of a bucket chain.
  template <typename Visit>
  static void ForEachIn(Bucket* bucket, const Visit& visit) {
    for (;; bucket = bucket->next()) {
      for (int slot = 0; slot < Bucket::kSlots; ++slot) {
        if (bucket->fingerprints[slot] != 0) visit(SlotRef{bucket, slot});
      }
      if (!bucket->chained()) return;
    }
  }
  static void PrefetchItemsOf(const Bucket* bucket) {
    for (int slot = 0; slot < Bucket::kSlots; ++slot) {
      if (bucket->fingerprints[slot] != 0) PrefetchLine(ItemOf(bucket->slots[slot]));
    }
  }

  uint64_t HashOf(const ItemHead* item) const;
  // Picks an item almost uniformly. Returns null if the table is empty.
  const Item* Random(uint64_t random) const;
  // Offers the chain of the bucket at `position`, and the segment if the bucket is its first. The
  // table must not be empty. It invalidates all SlotRefs.
  BucketRange Defragment(uint64_t position, Mover& mover);

 private:
  // Stored at the first directory entry that points to the segment.
  struct SegmentInfo {
    uint32_t items = 0;
    bool dirty = false;  // False: no slot in it is dirty.
  };
  struct Segment {
    Bucket buckets[kBuckets];
  };
  // A slot on its way from one bucket to another.
  struct Moved {
    uint64_t raw;
    uint8_t fingerprint;
    bool dirty;
  };

  // A slot keeps the 16 hash bits after the first 8. They serve splits to depths 2 to 17, or up to
  // about 70 million keys. Other splits hash the key again.
  static constexpr int kTagShift = 40;
  static constexpr uint64_t kTagMask = 0xffff'0000'0000'0000ULL;
  // Segments are aligned to 64, which leaves these bits free.
  static constexpr uintptr_t kDepthMask = 63;

  static uint8_t Fingerprint(uint64_t hash) {
    const auto low = static_cast<uint8_t>(hash);
    return static_cast<uint8_t>(low + (low == 0));
  }
  static uint64_t Tag(uint64_t hash) { return hash >> kTagShift << 48; }
  static uint64_t Address(const Item* item) {
    const auto address = reinterpret_cast<uintptr_t>(item);
    assert((address & kTagMask) == 0);
    return address;
  }
  static Item* ItemOf(uint64_t raw) { return reinterpret_cast<Item*>(raw & ~kTagMask); }

  static Segment* SegmentOf(uintptr_t entry) {
    return reinterpret_cast<Segment*>(entry & ~kDepthMask);
  }
  static int DepthOf(uintptr_t entry) { return static_cast<int>(entry & kDepthMask); }
  size_t IndexOf(uint64_t hash) const { return hash >> (64 - directory_depth_); }
  // The first of the entries that point to the segment at `index`.
  size_t FirstIndex(size_t index) const {
    const int spare_bits = directory_depth_ - DepthOf(entries_[index]);
    return index >> spare_bits << spare_bits;
  }
  size_t& SegmentsOfDepth(int depth) { return segments_of_depth_[static_cast<size_t>(depth)]; }
  SegmentInfo& InfoOf(uint64_t hash) { return infos_[FirstIndex(IndexOf(hash))]; }
  Bucket* BucketOf(uint64_t hash) const {
    const uintptr_t entry = entries_[IndexOf(hash)];
    return &SegmentOf(entry)->buckets[hash << DepthOf(entry) >> (64 - kBucketBits)];
  }

  void Start();
  void Split(size_t index);
  void MergeIfSparse(uint64_t hash);
  void DoubleDirectory();
  void HalveDirectory();
  void ResizeDirectory(int depth);
  void SetSegment(size_t first, int depth, Segment* segment, SegmentInfo info);
  bool HashBit(uint64_t raw, int bit_from_top) const;
  void Append(Bucket* bucket, const Moved& moved);
  template <typename Target>
  void MoveOut(const Bucket& bucket, const Target& target);  // Frees the chained buckets.

  Segment* NewSegment();
  void FreeSegment(Segment* segment);
  Bucket* NewBucket();
  void FreeBucket(Bucket* bucket);
  void FreeSegments();
  void Account(size_t added, size_t removed);

  uint64_t hash_seed_;
  size_t* account_;
  size_t size_ = 0;
  std::unique_ptr<uintptr_t[]> entries_;  // A Segment*, with its depth in the low bits.
  std::unique_ptr<SegmentInfo[]> infos_;
  // At least 1 once there are entries, so that IndexOf's shift is defined.
  int directory_depth_ = 0;
  size_t segments_ = 0;
  std::unique_ptr<size_t[]> segments_of_depth_;  // Allocated with the entries.
  size_t memory_bytes_ = 0;
};

}  // namespace storage
