// Finds the keys of a tag: a sorted multiset of pairs of hashes, in small blocks.
//
// Hashes stay valid when items move, and a tag with one key costs no more than its pair. The caller
// must check each key that it finds, because hashes may collide.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/function_ref.h"

namespace storage {

class Mover;

class TagIndex {
 public:
  struct Pair {
    uint64_t tag = 0;
    uint64_t key = 0;
    auto operator<=>(const Pair&) const = default;
  };

  void Insert(const Pair& pair);
  void Erase(const Pair& pair);  // It must be there.
  // Visits the key hashes of `first.tag` from `first.key` on, in order and each once, until `visit`
  // returns false.
  void Scan(const Pair& first, base::FunctionRef<bool(uint64_t key)> visit) const;

  // Offers the first block from `bound` on. Returns the bound of the next, if there is one.
  std::optional<Pair> Defragment(const Pair& bound, Mover& mover);

  size_t memory_bytes() const;

 private:
  // By their lower bound, which is zero for the first one. Equal pairs are in the same block.
  using Blocks = std::map<Pair, std::vector<Pair>>;

  Blocks::iterator AddBlock(const Pair& bound);
  void MergeWithNext(Blocks::iterator block);

  Blocks blocks_;
};

}  // namespace storage
