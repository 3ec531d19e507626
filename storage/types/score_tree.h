// Members ordered by (score, member), with ranks: a B+-tree with subtree counts.
//
// The tree points to nodes that the caller owns. Each has a varint length and the member at offset
// 8. Scores are kept in the leaves, so a search touches a node only if scores are equal.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/function_ref.h"
#include "storage/types/varint.h"

namespace storage {

class Mover;

class ScoreTree {
 public:
  struct Entry {
    double score;
    char* node;
    std::string_view member() const {
      uint64_t size;
      const char* member = GetVarint(node + 8, size);
      return {member, size};
    }
  };

  ScoreTree();
  ~ScoreTree();
  ScoreTree(const ScoreTree&) = delete;
  ScoreTree& operator=(const ScoreTree&) = delete;

  void Insert(const Entry& entry);  // Must not be there.
  void Erase(const Entry& entry);   // Must be there.
  // Counts the entries that sort before (score, member).
  size_t Rank(double score, std::string_view member) const;
  // Counts the entries that satisfy `is_before`. They must form a prefix of the order.
  size_t CountWhile(base::FunctionRef<bool(const Entry&)> is_before) const;
  size_t size() const { return size_; }
  // Visits `count` entries from rank `first` on, downwards with `reverse`, while `visit` returns
  // true.
  void ForRange(size_t first, size_t count, bool reverse,
                base::FunctionRef<bool(const Entry&)> visit) const;
  size_t memory_bytes() const { return memory_bytes_; }
  // Offers the leaf that holds `rank`, which must exist, and the nodes above it. `move` returns the
  // present address of an entry's node. Returns the rank after the leaf.
  size_t Defragment(size_t rank, Mover& mover, base::FunctionRef<char*(const Entry&)> move);

 private:
  struct Node;
  struct Leaf;
  struct Inner;
  struct Child {
    Node* node;
    size_t count;
    Entry first;  // The smallest entry in the subtree.
  };

  static Entry FirstOf(const Node* node);
  static size_t CountOf(const Node* node);
  static Child ChildOf(Node* node);
  template <typename T>
  T* New();
  template <typename T>
  void Free(T* node);
  void FreeAll(Node* node);
  // The new right half if `node` had to be split, else null.
  Node* InsertInto(Node* node, const Entry& entry);
  Node* InsertIntoLeaf(Leaf* leaf, const Entry& entry);
  void EraseFrom(Node* node, const Entry& entry);
  void Rebalance(Inner* inner, uint32_t at);  // The child at `at` became small.
  // Returns the number of entries from `rank` to the end of its leaf.
  static size_t DefragmentBelow(Node*& node, size_t rank, Mover& mover,
                                base::FunctionRef<char*(const Entry&)> move);

  Node* root_ = nullptr;
  size_t size_ = 0;
  size_t memory_bytes_ = 0;
};

}  // namespace storage
