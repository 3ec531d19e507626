#include "server/families/json/block_order.h"

#include <utility>

#include "base/random.h"

namespace server::json {

// The address is a seed that clients cannot know. No reply or encoding depends on a tree's shape.
uint64_t BlockOrder::Priority(uint32_t block) const {
  return base::MixBits(reinterpret_cast<uintptr_t>(this) + block);
}

uint32_t& BlockOrder::LinkTo(uint32_t& root, uint32_t block) {
  if (block == root) return root;
  TreeNode& parent = nodes_[nodes_[block].parent];
  return parent.left == block ? parent.left : parent.right;
}

void BlockOrder::RotateUp(uint32_t& root, uint32_t block) {
  TreeNode& node = nodes_[block];
  const uint32_t above = node.parent;
  TreeNode& parent = nodes_[above];
  LinkTo(root, above) = block;
  node.parent = std::exchange(parent.parent, block);
  uint32_t moved = kNoBlock;
  if (parent.left == block) {
    moved = parent.left = std::exchange(node.right, above);
    parent.left_count -= node.left_count + node.count;
  } else {
    moved = parent.right = std::exchange(node.left, above);
    node.left_count += parent.left_count + parent.count;
  }
  if (moved != kNoBlock) nodes_[moved].parent = above;
}

void BlockOrder::InsertAfter(uint32_t& root, uint32_t previous, uint32_t block) {
  TreeNode& node = nodes_[block];
  node.parent = previous;
  uint32_t* link = &nodes_[previous].right;
  for (; *link != kNoBlock; link = &nodes_[*link].left) node.parent = *link;
  *link = block;
  while (block != root && Priority(block) > Priority(node.parent)) RotateUp(root, block);
}

void BlockOrder::Erase(uint32_t& root, uint32_t block) {
  SetCount(block, 0);
  const TreeNode& node = nodes_[block];
  while (node.left != kNoBlock && node.right != kNoBlock)
    RotateUp(root, Priority(node.left) > Priority(node.right) ? node.left : node.right);
  const uint32_t child = node.left != kNoBlock ? node.left : node.right;
  LinkTo(root, block) = child;
  if (child != kNoBlock) nodes_[child].parent = node.parent;
  Reset(block);
}

void BlockOrder::SetCount(uint32_t block, uint32_t count) {
  const uint32_t change = count - std::exchange(nodes_[block].count, count);  // Modulo 2^32.
  for (; nodes_[block].parent != kNoBlock; block = nodes_[block].parent) {
    TreeNode& parent = nodes_[nodes_[block].parent];
    if (parent.left == block) parent.left_count += change;
  }
}

uint32_t BlockOrder::FirstPosition(uint32_t block) const {
  uint32_t position = nodes_[block].left_count;
  for (; nodes_[block].parent != kNoBlock; block = nodes_[block].parent) {
    const TreeNode& parent = nodes_[nodes_[block].parent];
    if (parent.right == block) position += parent.left_count + parent.count;
  }
  return position;
}

BlockOrder::Location BlockOrder::Locate(uint32_t root, uint32_t position) const {
  for (uint32_t block = root, before = 0;;) {
    const TreeNode& node = nodes_[block];
    const uint32_t first = before + node.left_count;
    if (position < first) {
      block = node.left;
      continue;
    }
    before = first + node.count;
    if (position < before || node.right == kNoBlock) return {block, first};
    block = node.right;
  }
}

}  // namespace server::json
