// Copies of consecutive rows of a checkpoint, for another thread.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "storage/checkpoint/checkpoint_store.h"

namespace storage {

class RowBatch {
 public:
  void Add(const CheckpointRow& row) {
    rows_.emplace_back(row, bytes_.size());
    bytes_.append(row.key).append(row.value);
  }
  void Clear() {
    rows_.clear();
    bytes_.clear();
  }

  size_t size() const { return rows_.size(); }
  // Whether it is worth passing to another thread.
  bool is_full() const { return bytes_.size() + rows_.size() * sizeof(Copy) >= kFullBytes; }
  // The row is valid until the next change.
  CheckpointRow At(size_t index) const {
    CheckpointRow row = rows_[index].row;
    const char* const key = bytes_.data() + rows_[index].begin;
    row.value = {key + row.key.size(), row.value.size()};
    row.key = {key, row.key.size()};
    return row;
  }

 private:
  static constexpr size_t kFullBytes = 256 << 10;

  struct Copy {
    CheckpointRow row;  // Only the sizes of its views are valid.
    size_t begin;
  };

  std::vector<Copy> rows_;
  std::string bytes_;
};

}  // namespace storage
