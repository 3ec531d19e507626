// Records which chunks of a large value have changed since a checkpoint stored them.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

namespace storage {

class ChunkMarks {
 public:
  void Mark(size_t index) {
    if (stored_ != nullptr && index < stored_->size()) (*stored_)[index] = false;
  }
  bool IsMarked(size_t index) const {
    return stored_ == nullptr || index >= stored_->size() || !(*stored_)[index];
  }
  // A checkpoint holds the first `count` chunks as they are now.
  void OnStored(size_t count) { stored_ = std::make_unique<std::vector<bool>>(count, true); }

 private:
  std::unique_ptr<std::vector<bool>> stored_;  // Null: no chunk is stored.
};

}  // namespace storage
