// How a family implements FamilyValue::Freeze. The value numbers its parts, such as pages or nodes,
// and announces each change to a part. A view keeps the overwritten bytes until it reads the part.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "storage/types/family_value.h"

namespace server {

using AppendPart = base::FunctionRef<void(std::string& out)>;  // Appends a part's present bytes.

class FrozenParts;

// The views of one value. Undo steps must announce their changes too.
class PartViews {
 public:
  struct Splice {
    std::string_view whole;    // The part's present bytes.
    std::string_view removed;  // Within `whole`.
    std::string_view added;
  };

  bool empty() const { return first_ == nullptr; }
  void BeforeSplice(size_t part, Splice splice);
  void BeforeReplace(size_t part, AppendPart present);  // Also before a part is removed.

 private:
  friend class FrozenParts;
  FrozenParts* first_ = nullptr;
};

// The parts from 0 to `count`, as they were at construction.
class FrozenParts {
 public:
  FrozenParts(PartViews& views, size_t count);
  ~FrozenParts();
  FrozenParts(const FrozenParts&) = delete;
  FrozenParts& operator=(const FrozenParts&) = delete;

  // Appends a part. Each may be taken once, in any order. `present` is not called for a part that
  // was replaced or removed.
  void Take(size_t part, AppendPart present, std::string& out);
  size_t preserved_bytes() const { return preserved_bytes_; }

 private:
  friend class PartViews;

  void KeepSplice(size_t part, const PartViews::Splice& splice);
  void KeepWhole(size_t part, AppendPart present);
  bool Follows(size_t part) const { return part < follows_.size() && follows_[part]; }

  PartViews& views_;
  FrozenParts* next_;
  std::vector<bool> follows_;  // False once a part is taken, or kept whole.
  // A whole part, or else the splices since the freeze, each as:
  //   varint offset | varint size of the added bytes | varint size | removed bytes
  std::map<size_t, std::string> kept_;
  size_t preserved_bytes_ = 0;
};

// Returns a view of the value's head and chunks. `encode` appends a chunk from its frozen parts.
std::unique_ptr<storage::FamilyView> FreezeChunks(
    const storage::FamilyValue& value, PartViews& views, size_t part_count,
    std::function<void(FrozenParts& parts, size_t chunk, std::string& out)> encode);

// Returns a whole chunk, or nothing if it is absent or cannot be read.
inline std::string_view ReadChunk(storage::StoredChunks& chunks, size_t index) {
  return index < chunks.count() ? chunks.Read(index, 0, SIZE_MAX) : std::string_view();
}

}  // namespace server
