// A scalable Bloom filter (Almeida et al., 2007) with the hashes and sizes of Redis's. It is a
// series of layers. Items go into the last one, and a full layer is followed by a larger one with
// half the error rate.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "server/families/paged_value.h"

namespace server::bloom {

class BloomFilter final : public PagedValue {
 public:
  static const storage::FamilyType kType;

  struct Options {
    double error_rate = 0.01;
    uint64_t capacity = 100;
    uint32_t expansion = 2;
    bool scales = true;
  };
  // The i-th bit of an item is (first + i * step) modulo the size of the layer.
  struct Hash {
    explicit Hash(std::string_view item);
    uint64_t first;
    uint64_t step;
  };

  // These return null if the filter would be too large, or the header is malformed.
  static std::unique_ptr<BloomFilter> Create(const Options& options);
  static std::unique_ptr<BloomFilter> FromDumpHeader(std::string_view header);  // Without pages.
  std::string DumpHeader() const;

  // The bytes of a new filter with that many items, and the bytes that more items add to this one.
  static uint64_t BytesFor(const Options& options, uint64_t items);
  uint64_t GrowthFor(uint64_t items) const;

  bool Contains(const Hash& hash) const;
  bool CanAdd() const;
  void Add(const Hash& hash);  // Requires CanAdd().

  bool scales() const { return scales_; }
  uint32_t expansion() const { return expansion_; }
  uint64_t capacity() const;

  const storage::FamilyType& type() const override { return kType; }
  size_t memory_bytes() const override;
  size_t size() const override { return items_; }
  void EncodeHead(std::string& out) const override;

 private:
  bool Export(storage::StoredChunks* stored, storage::rdb::ModuleWriter& out) const override;

  // Its bitmap is the table with the same index.
  struct Layer {
    uint64_t capacity = 0;
    uint64_t items = 0;
    double error_rate = 0;
    uint64_t hashes = 0;
  };
  struct Plan {
    Layer layer;
    uint64_t bytes = 0;  // 0: no such layer is possible.

    static Plan For(double capacity, double error_rate);
    static Plan First(const Options& options);
    static Plan After(const Layer& last, uint32_t expansion);
    static uint64_t BytesAfter(Layer last, uint32_t expansion, uint64_t items);
    bool IsValid(uint64_t bits, uint64_t log2_bits) const;
  };

  void AddLayer(const Plan& plan);
  bool LayerContains(size_t index, const Hash& hash) const;

  uint32_t flags() const;
  bool SetOptions(uint64_t flags, uint64_t expansion);
  void EncodeHeader(std::string& out, bool for_dump) const;

  static storage::FamilyValuePtr ReadRdb(storage::rdb::ModuleReader& in, uint16_t version);

  std::vector<Layer> layers_;
  uint64_t items_ = 0;
  uint32_t expansion_ = 0;
  bool scales_ = false;
};

}  // namespace server::bloom
