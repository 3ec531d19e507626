// A hash table of nodes with string keys, used by large hashes, sets and sorted sets.
//
// The caller allocates the nodes. Each has a varint length and the key at `key_offset`. The table
// uses extendible hashing: a directory over the top bits of the hash points to segments of at most
// 64 slots. A full segment splits alone, so no insertion causes a long pause. A slot holds the
// node's address and 16 low bits of the hash, so a search touches a node only if these match.
//
// Segments are iterated in hash order. A cursor is a hash value, which splits and merges do not
// affect, so a scan sees every member that is present throughout.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <memory>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "storage/types/varint.h"

namespace storage {

class Mover;

// A node that has left its table.
struct FreeNode {
  void operator()(char* node) const { std::free(node); }
};
using OwnedNode = std::unique_ptr<char, FreeNode>;

class MemberTable {
 public:
  MemberTable(uint64_t seed, size_t key_offset);  // The caller owns the nodes.
  ~MemberTable();
  MemberTable(const MemberTable&) = delete;
  MemberTable& operator=(const MemberTable&) = delete;

  uint64_t Hash(std::string_view key) const;
  char* Find(std::string_view key, uint64_t hash) const;  // Null if not there.
  char* Find(std::string_view key) const { return Find(key, Hash(key)); }
  void Insert(char* node, uint64_t hash);  // Its key must not be there.
  // Both nodes must have the same key.
  void Replace(const char* old_node, char* new_node, uint64_t hash);
  char* Remove(std::string_view key);  // Returns the node, or null if the key is missing.

  size_t size() const { return size_; }
  size_t memory_bytes() const { return memory_bytes_; }
  std::string_view KeyOf(const char* node) const {
    uint64_t size;
    const char* key = GetVarint(node + key_offset_, size);
    return {key, size};
  }

  // Picks a node uniformly. The table must not be empty.
  char* Random(uint64_t random) const;
  void ForEach(base::FunctionRef<void(char*)> visit) const;
  // Visits about `count` nodes or more from `cursor` (0: the start). Returns the next cursor, or 0
  // at the end.
  uint64_t Scan(uint64_t cursor, size_t count, base::FunctionRef<void(char*)> visit) const;
  // The hashes and the nodes of the segment that covers `hash`.
  struct HashRange {
    uint64_t first;
    uint64_t last;
  };
  HashRange SegmentRange(uint64_t hash) const;
  void ForEachInSegment(uint64_t hash, base::FunctionRef<void(char*)> visit) const;
  // See mover.h. `move` returns a node's present address. Cursors are those of Scan.
  uint64_t Defragment(uint64_t cursor, Mover& mover, base::FunctionRef<char*(char*)> move);

 private:
  struct Segment {
    uint32_t capacity;  // A power of two.
    uint32_t used = 0;
    uint32_t depth;  // How many top bits of the hash its nodes share.
    uint64_t slots[1];
  };

  static Segment* NewSegment(uint32_t capacity, uint32_t depth);
  static size_t SegmentBytes(uint32_t capacity);
  void Put(Segment* segment, uint64_t slot) const;
  static void Take(Segment* segment, uint32_t at);
  void FreeSegment(Segment* segment);
  size_t IndexOf(uint64_t hash) const { return depth_ == 0 ? 0 : hash >> (64 - depth_); }
  void Point(Segment* segment, size_t first);  // Sets its directory entries from `first` on.
  Segment* Resized(Segment* segment, uint32_t capacity, size_t index);
  void Split(size_t index);
  void MergeOrShrink(size_t index);
  void HalveDirectory();

  uint64_t seed_;
  uint16_t key_offset_;
  uint16_t depth_ = 0;
  uint32_t deepest_ = 1;  // Segments as deep as the directory. At 0 the directory is halved.
  size_t size_ = 0;
  size_t memory_bytes_ = 0;
  std::vector<Segment*> directory_;
};

}  // namespace storage
