#include "server/families/paged_value.h"

#include <cassert>
#include <functional>
#include <utility>

namespace server {

class PagedValue::Builder final : public storage::FamilyBuilder {
 public:
  explicit Builder(std::unique_ptr<PagedValue> value) : value_(std::move(value)) {}

  bool Add(std::string_view chunk) override {
    if (added_ >= value_->chunk_count()) return false;
    return value_->LoadChunk(added_++, chunk);
  }
  storage::FamilyValuePtr Finish() override {
    return added_ == value_->chunk_count() ? std::move(value_) : nullptr;
  }
  size_t memory_bytes() const override { return value_ != nullptr ? value_->memory_bytes() : 0; }
  void EncodeChunk(size_t index, std::string& out) const override {
    value_->EncodeChunk(index, out);
  }

 private:
  std::unique_ptr<PagedValue> value_;
  size_t added_ = 0;
};

std::unique_ptr<storage::FamilyBuilder> PagedValue::BuilderFor(std::unique_ptr<PagedValue> value) {
  return value != nullptr ? std::make_unique<Builder>(std::move(value)) : nullptr;
}

void PagedValue::Write(Position to, std::string_view bytes) {
  const size_t end = to.offset + bytes.size();
  assert(end <= tables_.table_bytes(to.table));
  for (Position at = to; journal() != nullptr && at.offset < end;) {
    const std::string_view old = journal()->Copy(tables_.WithinPage(at, end - at.offset));
    OnUndo<PagedValue>([at, old](PagedValue& value) { value.Write(at, old); });
    at.offset += old.size();
  }
  tables_.Write(to, bytes);
}

void PagedValue::AddTable(size_t bytes) {
  tables_.DeclareTable(bytes);
  tables_.AllocatePages();
  OnUndo<PagedValue>([](PagedValue& value) { value.DropTable(); });
}

void PagedValue::DropTable() {
  const size_t bytes = tables_.table_bytes(tables_.table_count() - 1);
  tables_.DropTable();
  OnUndo<PagedValue>([bytes](PagedValue& value) { value.AddTable(bytes); });
}

void PagedValue::EncodeChunk(size_t index, std::string& out) const { out += tables_.PageAt(index); }

bool PagedValue::LoadChunk(size_t index, std::string_view chunk) {
  return tables_.LoadPage(index, chunk);
}

std::unique_ptr<storage::FamilyView> PagedValue::Freeze(storage::FamilyView::Kind /*kind*/) const {
  return FreezeChunks(*this, tables_.views(), tables_.page_count(),
                      std::bind_front(&PagedTables::TakePage, &tables_));
}

uint64_t PagedValue::Defragment(uint64_t cursor, storage::Mover& mover) {
  return tables_.Defragment(cursor, mover);
}

}  // namespace server
