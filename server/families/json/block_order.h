// Converts between the blocks of a container and the positions of its entries, in logarithmic time.
// The blocks of each container form a treap (Seidel and Aragon, 1996), whose root the caller keeps.
#pragma once

#include <cstddef>
#include <cstdint>

#include "server/families/segmented_array.h"

namespace server::json {

inline constexpr uint32_t kNoBlock = UINT32_MAX;

class BlockOrder {
 public:
  struct Location {
    uint32_t block;
    uint32_t first_position;
  };

  // A block that is new, reset or erased is a tree of its own, without entries.
  void AddBlock() { nodes_.Push({}); }
  void Reset(uint32_t block) { nodes_[block] = {}; }  // To drop a whole tree.
  void Erase(uint32_t& root, uint32_t block);
  void InsertAfter(uint32_t& root, uint32_t previous, uint32_t block);
  void SetCount(uint32_t block, uint32_t count);
  void SetCountOfLast(uint32_t block, uint32_t count) { nodes_[block].count = count; }

  uint32_t count(uint32_t block) const { return nodes_[block].count; }
  uint32_t FirstPosition(uint32_t block) const;
  // A position at the end belongs to the last block.
  Location Locate(uint32_t root, uint32_t position) const;

  void ShrinkToFit() { nodes_.ShrinkToFit(); }
  size_t memory_bytes() const { return nodes_.memory_bytes(); }

 private:
  struct TreeNode {
    uint32_t parent = kNoBlock;
    uint32_t left = kNoBlock;
    uint32_t right = kNoBlock;
    uint32_t count = 0;
    uint32_t left_count = 0;  // The entries of the left subtree.
  };

  uint64_t Priority(uint32_t block) const;
  uint32_t& LinkTo(uint32_t& root, uint32_t block);
  void RotateUp(uint32_t& root, uint32_t block);

  SegmentedArray<TreeNode> nodes_;  // By block.
};

}  // namespace server::json
