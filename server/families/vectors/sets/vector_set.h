// A vector set: named vectors with optional attributes, in an HNSW index. It is never empty.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/families/frozen_parts.h"
#include "server/families/segmented_array.h"
#include "server/families/vectors/graph/index.h"
#include "server/families/vectors/sets/projection.h"
#include "storage/types/family_value.h"
#include "storage/types/record_sizes.h"

namespace server::vector_sets {

using vectors::Slot;

class VectorSet final : public storage::FamilyValue {
 public:
  static const storage::FamilyType kType;

  struct Element {
    Slot slot;
    std::unique_ptr<std::string> attributes;  // Null: none.
  };
  using Names = std::map<std::string, Element, std::less<>>;

  VectorSet(const vectors::Space& space, uint32_t degree, Projection projection);

  const vectors::Index& index() const { return index_; }
  const Projection& projection() const { return projection_; }
  const Names& names() const { return names_; }
  size_t attribute_count() const { return attribute_count_; }
  uint64_t insertions() const { return insertions_; }

  std::optional<Slot> Find(std::string_view name) const;
  std::string_view name(Slot slot) const { return slots_[slot]->first; }
  std::string_view attributes(Slot slot) const;  // Empty: none.

  // Adds an element or replaces its vector, and returns its slot.
  Slot Put(std::string_view name, std::string_view row, size_t breadth);
  void Remove(Slot slot);  // The last element takes the slot.
  void SetAttributes(Slot slot, std::string_view text);

  const storage::FamilyType& type() const override { return kType; }
  size_t memory_bytes() const override;
  size_t size() const override { return slots_.size(); }
  bool uses_journal() const override { return true; }
  uint64_t Defragment(uint64_t cursor, storage::Mover& mover) override;

  // These are in codec.cc and rdb_codec.cc.
  void EncodeHead(std::string& out) const override;
  size_t chunk_count() const override;
  size_t longest_piece_bytes() const override;
  void EncodeChunk(size_t index, std::string& out) const override;
  void WriteRdb(storage::rdb::ModuleWriter& out) const override;
  void Digest(base::FunctionRef<void(std::string_view piece)> add) const override;
  std::unique_ptr<storage::FamilyView> Freeze(storage::FamilyView::Kind kind) const override;

 private:
  class Builder;
  class DigestView;

  static storage::FamilyValuePtr ReadRdb(storage::rdb::ModuleReader& in, uint16_t version);

  // These precede a change, for the views. A slot is two parts: its element and its links.
  void PreserveName(std::string_view name);
  void PreserveElement(Slot slot);
  void PreserveLinks(Slot slot);

  // Each of these steps records its reverse.
  void Push(std::string_view name, std::string_view row, vectors::Node node);
  void Pop();
  void Swap(Slot a, Slot b);
  void SetRow(Slot slot, std::string_view row);
  void SaveLinks(Slot slot);
  void SaveHead();
  template <typename Function>
  void OnUndo(Function undo);

  vectors::Index index_;
  Projection projection_;
  Names names_;
  SegmentedArray<Names::iterator> slots_;
  uint64_t insertions_ = 0;  // Its hash gives a new node's level.
  size_t attribute_count_ = 0;
  storage::RecordSizes<16 << 10> element_sizes_;
  mutable PartViews views_;
  mutable std::vector<DigestView*> digest_views_;
};

}  // namespace server::vector_sets
