// A sequence of strings: packed while small, in blocks above.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "storage/types/encode_parts.h"
#include "storage/types/packed.h"
#include "storage/types/thresholds.h"

namespace storage {

class Mover;
class ValueView;
template <typename Value>
class Journal;

class List {
 public:
  List();
  ~List();
  List(List&& other) noexcept;
  List& operator=(List&& other) noexcept;

  // Pushes each element in turn. As in Redis, the encoding is chosen once for all of them.
  void Push(std::span<const std::string_view> elements, bool to_front,
            const Thresholds& thresholds);
  void PushFront(std::string_view element, const Thresholds& thresholds = kDefaultThresholds) {
    Push({&element, 1}, /*to_front=*/true, thresholds);
  }
  void PushBack(std::string_view element, const Thresholds& thresholds = kDefaultThresholds) {
    Push({&element, 1}, /*to_front=*/false, thresholds);
  }
  std::string PopFront() { return Take(0); }  // Must not be empty.
  std::string PopBack() { return Take(size() - 1); }
  void Replace(size_t index, std::string_view element,  // index < size().
               const Thresholds& thresholds = kDefaultThresholds);
  void InsertBefore(size_t index, std::string_view element,  // index <= size().
                    const Thresholds& thresholds = kDefaultThresholds);
  void Erase(size_t first, size_t count);
  // Erases elements that are all equal to `element`. The indexes must fall.
  void EraseEqual(std::span<const size_t> indexes, std::string_view element);
  // Packs the list again if it has shrunk to one block within half of the limits, unless it has
  // views.
  void PackIfSmall(const Thresholds& thresholds);

  size_t size() const;
  // The view is valid until the next change. A packed integer's digits are written into `buffer`.
  std::optional<std::string_view> At(size_t index, IntegerBuffer& buffer) const;
  // Visits elements first..last (inclusive, both < size()) in order. A view lives until `visit`
  // returns.
  void ForRange(size_t first, size_t last, base::FunctionRef<void(std::string_view)> visit) const;
  // The same, while `visit` returns true, and with `reverse` from last to first.
  void ForRangeWhile(size_t first, size_t last, bool reverse,
                     base::FunctionRef<bool(std::string_view)> visit) const;
  // Visits the blocks in order.
  void ForEachBlock(base::FunctionRef<void(const Packed&)> visit) const;
  List Clone() const;
  size_t memory_bytes() const;          // O(1), without the object itself.
  size_t longest_record_bytes() const;  // See RecordSizes. It must not be packed.
  bool packed() const { return TagOf(this) == WordTag::kPacked; }
  const char* encoding() const { return packed() ? "listpack" : "quicklist"; }
  void set_journal(Journal<List>* journal);  // See journal.h. The list must not be packed.

  uint64_t Defragment(uint64_t cursor, Mover& mover);  // See mover.h.

  // Appends the elements for a checkpoint.
  void EncodeTo(std::string& out) const { EncodeAllParts(*this, out); }
  uint64_t EncodePart(uint64_t cursor, std::string& out) const;  // See encode_parts.h.
  std::unique_ptr<ValueView> OpenView() const;                   // Requires !packed().
  // Adds a decoded block, which must not be empty. It cannot be undone.
  void AppendBlock(Packed block, bool is_only);

 private:
  struct Full;

  std::span<const Packed> blocks() const;  // None is empty.
  std::string Take(size_t index);
  void ConvertFor(std::span<const std::string_view> elements, const Thresholds& thresholds);
  void ConvertToBlocks();
  std::unique_ptr<Full> TakeFull();  // It leaves an empty, packed list.
  void SetFull(std::unique_ptr<Full> full);
  void Insert(size_t index, std::string_view element, const Thresholds& thresholds);
  void EraseUndoably(size_t first, size_t count);
  void RecordErase(size_t first, size_t count);

  // A keyspace may hold millions of small lists, so an Item embeds this word.
  union {
    Packed packed_;
    FullPointer<Full> full_;
  };
};

}  // namespace storage
