// The base of values that consist of byte arrays of fixed sizes, such as the bitmaps of a Bloom
// filter. Each page of these tables is a chunk. It journals every
// change to them, so a derived class has only its own fields to journal.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "server/families/paged_tables.h"
#include "storage/types/family_value.h"

namespace server {

class PagedValue : public storage::FamilyValue {
 public:
  using Position = PagedTables::Position;

  const PagedTables& tables() const { return tables_; }
  PagedTables& tables() { return tables_; }  // To load a new value: it bypasses the journal.
  void Write(Position to, std::string_view bytes);

  size_t chunk_count() const override { return tables_.page_count(); }
  void EncodeChunk(size_t index, std::string& out) const override;
  std::unique_ptr<storage::FamilyView> Freeze(storage::FamilyView::Kind kind) const override;
  void WriteRdb(storage::rdb::ModuleWriter& out) const final { Export(nullptr, out); }
  uint64_t Defragment(uint64_t cursor, storage::Mover& mover) final;
  bool uses_journal() const final { return true; }

 protected:
  // The functions of FamilyType. `kFromHead` returns a value without pages, or null.
  template <auto kFromHead>
  static std::unique_ptr<storage::FamilyBuilder> Build(std::string_view head) {
    return BuilderFor(kFromHead(head));
  }
  template <auto kFromHead>
  static bool StoredToRdb(std::string_view head, storage::StoredChunks& chunks,
                          storage::rdb::ModuleWriter& out) {
    const std::unique_ptr<PagedValue> value = kFromHead(head);
    return value != nullptr && value->chunk_count() == chunks.count() &&
           value->Export(&chunks, out);
  }
  // WriteRdb. If `stored` is not null, it has the chunks, and the value has no pages.
  virtual bool Export(storage::StoredChunks* stored, storage::rdb::ModuleWriter& out) const = 0;
  virtual bool LoadChunk(size_t index, std::string_view chunk);  // They come in order.

  void AddTable(size_t bytes);  // It is filled with zeros.
  void DropTable();             // The last one, which must hold only zeros.
  void SetByte(Position position, uint8_t value) {
    const auto byte = static_cast<char>(value);
    Write(position, {&byte, 1});
  }

  // Adds `undo(Derived&)` to the journal, if there is one.
  template <typename Derived, typename Function>
  void OnUndo(Function undo) {
    if (journal() == nullptr) return;
    journal()->Add([undo](storage::FamilyValue& value) { undo(static_cast<Derived&>(value)); });
  }

 private:
  class Builder;

  static std::unique_ptr<storage::FamilyBuilder> BuilderFor(std::unique_ptr<PagedValue> value);

  PagedTables tables_;
};

}  // namespace server
