// A cuckoo filter (Fan et al., 2014) with the layout of Redis's. It is a series of tables of
// buckets, and a slot of a bucket holds a fingerprint of one byte, or 0. An item has two buckets in
// each table. Victims are chosen by position, so no randomness is needed.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "server/families/paged_value.h"

namespace server::cuckoo {

class CuckooFilter final : public PagedValue {
 public:
  static const storage::FamilyType kType;
  static constexpr uint64_t kBucketSizeMax = 255;
  static constexpr uint64_t kIterationsMax = 65535;
  static constexpr uint64_t kExpansionMax = 32768;

  struct Shape {
    uint64_t buckets = 512;  // Of the first table. A power of two.
    uint64_t bucket_size = 2;
    uint64_t iterations = 20;  // How many fingerprints one insertion may displace.
    uint64_t expansion = 1;    // A power of two, or 0 for a filter that does not grow.

    std::vector<uint64_t> TableSizes(uint64_t count) const;
    size_t BucketOffset(size_t table, uint64_t bucket) const;
  };
  struct Hash {
    static Hash Of(std::string_view item);
    uint64_t bucket;  // Modulo the number of buckets.
    uint8_t fingerprint;
  };
  // Plans insertions, so that a command knows the filter's growth before it changes anything.
  class Batch {
   public:
    explicit Batch(const CuckooFilter& filter);

    bool Contains(const Hash& hash) const;
    bool Add(const Hash& hash);  // False: the filter is full.
    bool empty() const { return added_ == 0; }
    size_t growth_bytes() const { return growth_bytes_; }
    size_t memory_bytes() const;

    // The filter as it will be.
    const Shape& shape() const { return filter_.shape_; }
    size_t table_count() const { return table_count_; }
    uint8_t Byte(Position slot) const;

   private:
    friend class CuckooFilter;

    std::optional<Position> Displace(Hash& hash);
    std::optional<Position> Grow(const Hash& hash);

    const CuckooFilter& filter_;
    size_t table_count_;
    size_t last_table_bytes_;
    size_t growth_bytes_ = 0;
    uint64_t added_ = 0;
    std::unordered_map<size_t, uint8_t> slots_;  // By table * kTableBytesMax + offset.
    // The newest item overrides slots_, and enters it at the next Add. A single item needs no node.
    std::optional<std::pair<size_t, uint8_t>> newest_;
  };

  // These return null if the filter would be too large, or the header is malformed.
  static std::unique_ptr<CuckooFilter> Create(const Shape& shape);
  static std::unique_ptr<CuckooFilter> FromDumpHeader(std::string_view header);  // Without pages.

  std::optional<Position> Find(const Hash& hash) const;
  uint64_t Count(const Hash& hash) const;
  void Insert(const Batch& batch);
  void Delete(Position slot);
  // Moves fingerprints to older tables and drops emptied tables, with a bounded amount of work.
  void Compact();

  size_t table_count() const { return tables().table_count(); }
  uint8_t Byte(Position slot) const { return tables().Byte(slot); }
  const Shape& shape() const { return shape_; }
  uint64_t deletions() const { return deletions_; }  // Since the last compaction.

  const storage::FamilyType& type() const override { return kType; }
  size_t memory_bytes() const override;
  size_t size() const override { return items_; }
  void EncodeHead(std::string& out) const override;  // Also the header of CF.SCANDUMP.

 private:
  bool Export(storage::StoredChunks* stored, storage::rdb::ModuleWriter& out) const override;

  bool EmptyTable(size_t table, int64_t& budget);
  void SetCounts(uint64_t items, uint64_t deletions);

  static std::unique_ptr<CuckooFilter> FromHead(std::string_view head);
  static storage::FamilyValuePtr ReadRdb(storage::rdb::ModuleReader& in, uint16_t version);

  Shape shape_;
  uint64_t items_ = 0;
  uint64_t deletions_ = 0;
};

}  // namespace server::cuckoo
