// A family's value that has not got all its chunks yet. It can be saved, loaded and frozen, so the
// ledger can hold it while it is staged. It only ever grows at its end.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "storage/types/family_value.h"

namespace storage {

class UnfinishedFamily final : public FamilyValue {
 public:
  static constexpr FamilyType kType = {
      .name = "unfinish-", .rdb_version = 0, .build = nullptr, .read_rdb = nullptr};

  // Returns null for malformed input. With the name of kType, it reads the result of EncodeHead.
  static std::unique_ptr<UnfinishedFamily> Begin(std::string_view name, std::string_view head);
  bool Add(std::string_view chunk);
  // Returns null if the value is malformed. Otherwise the views go on reading from the result.
  FamilyValuePtr Finish();

  const FamilyType& type() const override { return kType; }
  size_t memory_bytes() const override;
  size_t longest_piece_bytes() const override { return longest_piece_bytes_; }
  size_t size() const override { return chunk_count_; }
  void EncodeHead(std::string& out) const override { out.append(head_); }
  size_t chunk_count() const override { return chunk_count_; }
  void EncodeChunk(size_t index, std::string& out) const override {
    builder_->EncodeChunk(index, out);
  }
  void WriteRdb(rdb::ModuleWriter& /*out*/) const override {}  // RDB files have no ledger.
  void Digest(base::FunctionRef<void(std::string_view piece)> add) const override { add(head_); }
  std::unique_ptr<FamilyView> Freeze(FamilyView::Kind kind) const override;
  bool uses_journal() const override { return true; }  // No undo log is active while it changes.

 private:
  class View;

  std::string head_;  // The type's name behind its size, and the value's head.
  std::unique_ptr<FamilyBuilder> builder_;
  size_t chunk_count_ = 0;
  size_t longest_piece_bytes_ = 0;
  mutable std::vector<View*> views_;
};

}  // namespace storage
