// A score in a packed sorted set. An integer is stored as such, any other score as its digits or
// its eight bytes, whichever is shorter.
#pragma once

#include "storage/types/packed.h"

namespace storage {

class PackedScore {
 public:
  explicit PackedScore(double score);
  PackedElement element() const;

  static double Read(Packed::Position position);
  // Returns true if the element is the canonical encoding of a score.
  static bool IsValid(Packed::Position position);

 private:
  bool is_integer_ = false;
  int64_t integer_ = 0;
  uint8_t size_ = 0;
  char text_[32];
};

}  // namespace storage
