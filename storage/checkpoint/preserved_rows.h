// The values that a capture has copied before they changed, readable in stored order.
//
// Under a write load most keys pass through here, so adding a small one only appends to a buffer.
// Rows are spread over bins by their hash. A bin is small enough for the processor's cache, and is
// freed when its last row has been read.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/keyspace/frozen_value.h"
#include "storage/keyspace/item.h"

namespace storage {

class PreservedRows {
 public:
  // A value outside the bins, as a copy or frozen.
  struct Value {
    std::string encoded = {};
    std::unique_ptr<FrozenValue> frozen = nullptr;
    CompressedPtr compressed = nullptr;  // It follows `encoded`.

    size_t copied_bytes() const {
      return encoded.size() + (compressed ? compressed->memory_bytes() : 0);
    }
  };
  // A larger value should use AddValue, or it would be copied whenever its bin grows.
  static constexpr size_t kSmallItemBytes = 1024;

  // A key may be added only once, but at any time between two reads.
  void Add(int database, uint64_t hash, const Item& item);
  void AddValue(int database, uint64_t hash, std::string_view key, Value value);

  bool empty() const { return bins_.empty(); }
  size_t copied_bytes() const { return copied_bytes_; }
  // Each call measures the new values and a few others, so it lags behind changes to many values.
  size_t FrozenBytes() const;

  // These describe the first row, which must exist. The views are valid until the next change.
  int database() const { return bins_.begin()->first.first; }
  uint64_t hash() const { return first_bin().heap.front().hash; }
  std::string_view key() const { return first_bin().KeyOf(first_bin().heap.front()); }
  std::string_view small_value() const;  // Empty for a row from AddValue.
  // Removes the first row. Returns its value if it came from AddValue.
  Value Pop();

 private:
  static constexpr int kBinBits = 10;

  struct Row {
    uint64_t hash;
    size_t offset;  // Of the key in Bin::bytes. A small value follows it.
    uint32_t key_size;
    uint32_t value_size;  // 0 for a row from AddValue. No encoded value is empty.
  };
  struct Bin {
    std::string_view KeyOf(const Row& row) const {
      return {bytes.data() + row.offset, row.key_size};
    }
    bool IsAfter(const Row& a, const Row& b) const {
      return a.hash != b.hash ? a.hash > b.hash : KeyOf(a) > KeyOf(b);
    }
    size_t memory_bytes() const { return bytes.capacity() + heap.capacity() * sizeof(Row); }
    void Push(uint64_t hash, size_t offset, size_t key_size);

    std::vector<Row> heap;
    std::string bytes;
    std::map<size_t, Value> values;  // By Row::offset.
    size_t counted_bytes = 0;
  };

  Bin& BinOf(int database, uint64_t hash) { return bins_[{database, hash >> (64 - kBinBits)}]; }
  void Recount(Bin& bin) {
    copied_bytes_ += bin.memory_bytes() - std::exchange(bin.counted_bytes, bin.memory_bytes());
  }
  const Bin& first_bin() const { return bins_.begin()->second; }

  std::map<std::pair<int, uint64_t>, Bin> bins_;  // None is empty.
  size_t copied_bytes_ = 0;
  mutable std::map<const FrozenValue*, size_t> frozen_;  // With their last sizes.
  mutable std::vector<const FrozenValue*> unmeasured_;
  mutable const FrozenValue* measured_last_ = nullptr;
  mutable size_t frozen_bytes_ = 0;
};

}  // namespace storage
