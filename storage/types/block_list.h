// The elements of a long list: blocks of packed elements, cheap at both ends.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "storage/types/packed.h"
#include "storage/types/record_sizes.h"
#include "storage/types/value_view.h"

namespace storage {

class ListView;
class Mover;

// The limits of a block, and of a packed list. They count bytes as Redis does, so that both convert
// a list at the same length.
struct BlockLimits {
  static constexpr size_t kListpackBytes = 7;  // The header and the end of a listpack.

  bool Allow(const Packed& block, size_t more_bytes, size_t more_entries) const {
    return kListpackBytes + block.bytes() + more_bytes <= bytes &&
           block.count() + more_entries <= entries;
  }

  size_t bytes;
  size_t entries;
};

// Blocks that have left a list. Its views and its journal share them.
using SharedBlocks = std::shared_ptr<std::vector<Packed>>;

class BlockList {
 public:
  struct Spot {
    size_t block;
    size_t index;  // Of the element in the block.
  };
  // Finds an element in `blocks`, which hold `size` elements in all.
  static Spot Find(std::span<const Packed> blocks, size_t size, size_t index);

  size_t size() const { return size_; }
  std::span<const Packed> blocks() const { return std::span(blocks_).subspan(head_); }
  size_t memory_bytes() const;  // O(1). Excludes the object itself.
  size_t longest_block_bytes() const { return block_sizes_.longest_bytes(); }
  const ViewList<ListView>& views() const { return views_; }

  void AppendBlock(Packed block);  // It must not be empty.
  void InsertBefore(size_t index, std::string_view element, BlockLimits limits);
  void Replace(size_t index, std::string_view element, BlockLimits limits);
  void Erase(size_t first, size_t count);  // At least one element, and all within the list.

  struct Taken {
    size_t index = 0;  // Of the first element.
    size_t count = 0;  // Of elements.
    SharedBlocks blocks = nullptr;
  };
  // Erases the blocks that lie wholly within these elements, which may be none, and returns them.
  Taken TakeWholeBlocks(size_t first, size_t count);
  // It copies the blocks only if a view has yet to read them.
  void PutBack(const Taken& taken);

  uint64_t Defragment(uint64_t cursor, Mover& mover);  // See mover.h.

 private:
  Spot Find(size_t index) const;  // Its block is an index of blocks_.
  void PushFront(std::string_view element, BlockLimits limits);
  void PushBack(std::string_view element, BlockLimits limits);
  void InsertBlock(size_t at, Packed block);
  void SplitBlock(Spot spot);  // The element becomes the first of the next block.
  // `index` is that of their first element. `erased` gets them. It may be null if there is no view.
  void EraseBlocks(size_t first, size_t last, size_t index, const SharedBlocks& erased);
  // Changes one block and updates the memory count.
  template <typename Change>
  void ChangeBlock(size_t at, Change change);

  std::vector<Packed> blocks_;  // From head_ on none is empty.
  size_t size_ = 0;
  RecordSizes<> block_sizes_;
  size_t head_ = 0;  // Unused slots in front, so that removing the first block moves nothing.
  ViewList<ListView> views_;
};

}  // namespace storage
