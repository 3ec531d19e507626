// The large containers of one document. Each is a chain of blocks of whole entries, so a change
// rewrites about a kilobyte whatever the container's size. A container's id is that of its first
// block. Only that block may be empty, and only if it is the last one too.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/families/frozen_parts.h"
#include "server/families/json/block_order.h"
#include "server/families/json/node.h"
#include "storage/types/record_sizes.h"

namespace storage {
class Mover;
}  // namespace storage

namespace server::json {

// A container with more bytes of entries becomes large, and a block with more is split.
inline constexpr size_t kMaxPackedBytes = 2048;
inline constexpr size_t kBlocksPerChunk = 32;
inline constexpr size_t kMaxBlocks = (1 << 24) - 3;   // What an object's index can name.
inline constexpr uint32_t kFreeBlock = kNoBlock - 1;  // As a block's successor.

struct FreeBytes {
  void operator()(char* data) const { std::free(data); }
};
using RawBytes = std::unique_ptr<char, FreeBytes>;
RawBytes AllocateBytes(size_t size);

// An allocation without spare capacity.
class Bytes {
 public:
  std::string_view view() const { return {data_.get(), size_}; }
  size_t memory_bytes() const;
  // `part` lies within view(), and `with` does not.
  void Replace(std::string_view part, std::string_view with);
  void Defragment(storage::Mover& mover);

 private:
  RawBytes data_;
  size_t size_ = 0;
};

class Blocks {
 public:
  using Location = BlockOrder::Location;

  uint32_t Count(uint32_t id) const { return blocks_[id].container->count; }
  // Finds the block of a child. A position at the end belongs to the last block.
  Location Locate(uint32_t id, uint32_t position) const;
  std::optional<Child> Find(uint32_t id, std::string_view name) const;
  std::string_view entries(uint32_t block) const { return blocks_[block].bytes.view(); }
  std::optional<uint32_t> next(uint32_t block) const;

  uint32_t Create(Kind kind, std::string_view added);
  void Release(Node node);  // Frees all large containers in the node.
  // Replaces `removed` entries from `position` on. The caller has released their values.
  void Splice(uint32_t id, uint32_t position, uint32_t removed, std::string_view added);
  // Replaces `value`, which is the node of the child at `position`.
  void ReplaceValue(uint32_t id, uint32_t position, std::string_view value, std::string_view with);
  // If the container has become small, frees it but not its children, and returns its entries.
  std::optional<std::string> DissolveIfSmall(uint32_t id);
  void ShrinkToFit() {
    blocks_.ShrinkToFit();
    order_.ShrinkToFit();
  }

  bool empty() const { return free_.size() == blocks_.size(); }
  size_t memory_bytes() const;
  uint64_t Defragment(uint64_t cursor, storage::Mover& mover);

  size_t chunk_count() const;
  size_t longest_chunk_bytes() const { return chunk_sizes_.longest_bytes(); }
  void EncodeChunk(size_t index, std::string& out) const;

  // For views. A block is two parts: its successor and its entries.
  PartViews& views() const { return views_; }
  size_t part_count() const { return 2 * blocks_.size(); }
  uint32_t TakeFrozen(FrozenParts& parts, uint32_t block,
                      std::string& out) const;  // Its successor.

 private:
  friend class DocumentBuilder;

  struct Container {
    // An object of many blocks has a hash table with linear probing. A slot is 8 bits of a name's
    // hash and 24 bits that identify its block.
    std::vector<uint32_t> slots;
    uint32_t used_slots = 0;  // With the tombstones.
    uint32_t count = 0;
    uint32_t id = 0;
    uint32_t root = 0;  // In order_.
    uint32_t block_count = 1;
    bool named = false;

    size_t memory_bytes() const;
    uint64_t Hash(std::string_view name) const;
    void AddNames(uint32_t block, std::string_view added);
    void RemoveNames(uint32_t block, std::string_view removed);
  };
  struct Block {
    Bytes bytes;
    std::unique_ptr<Container> container;  // In the first block.
    uint32_t next = kFreeBlock;
  };

  uint32_t Allocate();
  void FreeBlock(uint32_t block);
  void FreeContainer(uint32_t id);
  void Write(uint32_t block, std::string_view part, std::string_view with);
  void Link(uint32_t block, uint32_t next_block);
  Container& AddContainer(Kind kind, uint32_t id);
  void SetCount(Container& container, uint32_t block, uint32_t count);
  // Returns the position within the block.
  std::optional<Child> FindInBlock(uint32_t block, std::string_view name) const;
  size_t OffsetOf(const Container& container, const Location& location, uint32_t position) const;
  void Rewrite(Container& container, uint32_t first, uint32_t last, std::string_view contents);
  bool RebuildIndexIfDue(Container& container, size_t added_names);
  bool ClearIndexIfDue(Container& container, size_t added_names);
  bool IndexDistinctNames(Container& container);

  SegmentedArray<Block> blocks_;
  BlockOrder order_;
  mutable PartViews views_;
  std::vector<uint32_t> free_;
  size_t owned_bytes_ = 0;              // What the blocks point to.
  storage::RecordSizes<> chunk_sizes_;  // See OversizeOfChunk.
};

}  // namespace server::json
