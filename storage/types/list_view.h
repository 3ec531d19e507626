// The view of a long list. It yields the blocks that the list had, however they have split since.
//
// Each of those blocks has a span: its elements that the list still has, and those that were
// inserted after them. The unread spans are adjacent in the list.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "storage/types/block_list.h"
#include "storage/types/value_view.h"

namespace storage {

class ListView final : public ValueView {
 public:
  explicit ListView(const BlockList& list);

  void OnInsert(size_t index);
  // The elements are adjacent in one block, from `position` on.
  void OnErase(size_t index, size_t count, Packed::Position position);
  void OnEraseBlocks(size_t index, const SharedBlocks& blocks);
  size_t preserved_bytes() const override { return preserved_bytes_; }

 private:
  // How a span differs from its block.
  struct Patch {
    enum class Kind : uint8_t { kSame, kInserted, kErased };
    struct Run {
      Kind kind;
      uint32_t size;  // Elements, but bytes for kErased.
    };

    size_t SplitAt(size_t offset);  // Returns the index of the run after that many live elements.
    void JoinRuns();
    Packed::Position Erase(size_t offset, size_t count, Packed::Position position);
    size_t memory_bytes() const;

    uint32_t block_count = 0;
    std::vector<Run> runs;
    std::string erased;  // The packed elements of the kErased runs.
  };
  // Erased blocks that belong to adjacent spans.
  struct Moved {
    SharedBlocks blocks;
    size_t first;
    size_t count;
  };
  // A block or span, and the index in the list of its first element.
  struct Cursor {
    size_t at = 0;
    size_t index = 0;
  };

  bool Step() override;
  bool PutSpan();
  bool PutMoved();
  void ViewElements(size_t index, size_t count);
  size_t SeekSpan(size_t index);  // Returns the element's offset in its span.
  template <typename Change>
  void ChangePatch(const Change& change);
  bool EraseIfWhole(size_t index, size_t count);

  const BlockList& list_;
  std::vector<uint32_t> spans_;  // The number of elements of each.
  Cursor unread_;
  size_t end_;    // The index after the last span.
  Cursor span_;   // The span that changed last.
  Cursor block_;  // The block of the list that was read last.
  std::map<size_t, Patch> patches_;
  std::map<size_t, Moved> moved_;  // By the first of the spans.
  std::vector<std::string_view> pieces_;
  size_t preserved_bytes_ = 0;
};

}  // namespace storage
