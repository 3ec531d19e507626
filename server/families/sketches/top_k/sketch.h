// The k most frequent items of a stream, by HeavyKeeper: rows of buckets estimate the counts, and a
// min-heap holds the items with the highest estimates. Hashes and layout are those of Redis's RDB
// files.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "server/families/paged_value.h"

namespace server::top_k {

inline constexpr uint64_t kItemsMax = 100'000;
inline constexpr uint64_t kDepthMax = 100;
inline constexpr uint64_t kBucketsMax = uint64_t{1} << 24;

struct Shape {
  uint64_t k = 0;
  uint64_t width = 8;
  uint64_t depth = 7;
  double decay = 0.9;

  bool IsValid() const;
  size_t memory_bytes() const;  // Of a new sketch.
};

class Sketch final : public PagedValue {
 public:
  static const storage::FamilyType kType;

  // A place in the heap. It is vacant if its count is 0.
  struct Entry {
    uint32_t fingerprint = 0;
    uint32_t count = 0;
    std::vector<char> bytes = {};

    std::string_view item() const { return {bytes.data(), bytes.size()}; }
    void Encode(std::string& out) const;
  };

  struct Unloaded {};

  // The shape must be valid.
  explicit Sketch(const Shape& shape);
  Sketch(const Shape& shape, Unloaded);  // Without pages and entries.

  // Returns the entry that the item has expelled, if any. `increment` is at most kIncrementMax.
  std::optional<Entry> Add(std::string_view item, uint32_t increment);
  uint32_t Count(std::string_view item) const;
  bool IsListed(std::string_view item) const;
  std::vector<const Entry*> List() const;   // The highest count first.
  size_t ItemBytesMax(size_t count) const;  // No `count` listed items are longer together.
  const Shape& shape() const { return shape_; }

  const storage::FamilyType& type() const override { return kType; }
  size_t memory_bytes() const override;
  size_t longest_piece_bytes() const override;
  size_t size() const override { return listed_; }
  void EncodeHead(std::string& out) const override;
  size_t chunk_count() const override;
  void EncodeChunk(size_t index, std::string& out) const override;
  std::unique_ptr<storage::FamilyView> Freeze(storage::FamilyView::Kind kind) const override;

 private:
  bool Export(storage::StoredChunks* stored, storage::rdb::ModuleWriter& out) const override;
  bool LoadChunk(size_t index, std::string_view chunk) override;

  static std::unique_ptr<Sketch> FromHead(std::string_view head);
  static storage::FamilyValuePtr ReadRdb(storage::rdb::ModuleReader& in, uint16_t version);

  uint32_t AddToBuckets(std::string_view item, uint32_t fingerprint, uint32_t increment);
  std::optional<size_t> Find(std::string_view item, uint32_t fingerprint) const;
  void Sift(size_t index);
  void LoadEntry(std::string_view item, uint32_t count);
  void Preserve(size_t index);  // The entries are the parts after the pages.

  // All changes to the heap go through these, which write the journal.
  void SetCount(size_t index, uint32_t count);
  Entry Replace(size_t index, Entry entry);
  void Swap(size_t index, size_t other);

  Shape shape_;
  uint32_t draws_ = 0;  // The state of the random generator.
  std::vector<Entry> heap_;
  size_t listed_ = 0;
  size_t item_bytes_ = 0;
};

}  // namespace server::top_k
