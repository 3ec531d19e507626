// The view of a string.
#pragma once

#include <map>
#include <memory>
#include <string_view>
#include <utility>

#include "storage/types/value_view.h"

namespace storage {

class BytesView final : public ValueView {
 public:
  // Copies of the string's bytes, by their first offset and the offset after them.
  using Copies = std::map<std::pair<size_t, size_t>, std::shared_ptr<char[]>>;

  explicit BytesView(std::string_view value) : bytes_(value.data()), size_(value.size()) {}

  void OnMoved(const char* bytes) { bytes_ = bytes; }
  // The bytes are about to be overwritten or cut off. All views get the same `shared`, so that they
  // need only one copy.
  void BeforeWrite(size_t offset, size_t size, Copies& shared);
  size_t preserved_bytes() const override { return preserved_bytes_; }

 private:
  bool Step() override;

  const char* bytes_;
  const size_t size_;
  size_t cursor_ = 0;
  Copies kept_;  // They do not overlap, and end after the cursor.
  size_t preserved_bytes_ = 0;
};

}  // namespace storage
