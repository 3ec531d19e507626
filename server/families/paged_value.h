// The base of values that consist of byte arrays of fixed sizes, such as the bitmaps of a Bloom
// filter. It keeps these "tables" in pages, and each page is a chunk. It journals every
// change to them, so a derived class has only its own fields to journal.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/families/frozen_parts.h"
#include "storage/types/family_value.h"

namespace server {

class PagedValue : public storage::FamilyValue {
 public:
  static constexpr size_t kPageBytes = 32 << 10;
  static constexpr size_t kTableBytesMax = size_t{512} << 20;  // A table is one string in RDB.
  static constexpr size_t kBytesMax = size_t{2} << 30;
  static constexpr size_t kTablesMax = 1024;

  struct Position {
    size_t table;
    size_t offset;
  };

  size_t table_count() const { return tables_.size(); }
  size_t table_bytes(size_t table) const { return tables_[table].bytes; }
  size_t total_bytes() const { return total_bytes_; }

  // Returns the position of `count` bytes at `offset` in the concatenation of all tables, or
  // nullopt unless they lie within one table.
  std::optional<Position> Locate(uint64_t offset, size_t count) const;
  std::string Read(Position from, size_t count_max) const;  // Stops at the end of the table.
  void Write(Position to, std::string_view bytes);

  // A value that was made from a head has no pages yet. This gives it pages of zeros.
  void AllocatePages();

  size_t chunk_count() const override { return pages_.size(); }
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

  bool HasRoomFor(uint64_t bytes) const;  // For one more table.
  void AddTable(size_t bytes);            // It is filled with zeros.
  void DropTable();                       // The last one, which must hold only zeros.
  void DeclareTable(size_t bytes);        // It has no pages yet.
  // Fills the last declared table from a string of its size, after ModuleReader::BeginString.
  bool ReadTable(storage::rdb::ModuleReader& in);
  bool WriteTable(size_t table, storage::StoredChunks* stored,
                  storage::rdb::ModuleWriter& out) const;

  // The pages are the first chunks, and the first parts of a view.
  size_t page_count() const { return pages_.size(); }
  PartViews& views() const { return views_; }
  void TakePage(FrozenParts& parts, size_t index, std::string& out) const;

  // The bytes from here to the end of the page are contiguous.
  const char* At(Position position) const {
    return pages_[tables_[position.table].PageOf(position.offset)].data.get() +
           position.offset % kPageBytes;
  }
  uint8_t Byte(Position position) const { return static_cast<uint8_t>(*At(position)); }
  void SetByte(Position position, uint8_t value) {
    const auto byte = static_cast<char>(value);
    Write(position, {&byte, 1});
  }

  size_t allocated_bytes() const;  // Without the object itself.

  // Adds `undo(Derived&)` to the journal, if there is one.
  template <typename Derived, typename Function>
  void OnUndo(Function undo) {
    if (journal() == nullptr) return;
    journal()->Add([undo](storage::FamilyValue& value) { undo(static_cast<Derived&>(value)); });
  }

 private:
  class Builder;
  struct Free {
    void operator()(char* data) const { std::free(data); }
  };
  struct Page {
    std::unique_ptr<char, Free> data;
    size_t bytes;

    std::string_view view() const { return {data.get(), bytes}; }
  };
  struct Table {
    size_t first_page;
    size_t bytes;

    size_t PageOf(size_t offset) const { return first_page + offset / kPageBytes; }
  };

  static std::unique_ptr<storage::FamilyBuilder> BuilderFor(std::unique_ptr<PagedValue> value);
  void Allocate(Page& page);

  mutable PartViews views_;
  std::vector<Table> tables_;
  std::vector<Page> pages_;
  size_t total_bytes_ = 0;
  size_t page_allocated_bytes_ = 0;
};

// Whether tables of these sizes are within the limits of a PagedValue.
bool AreValidTables(std::span<const uint64_t> sizes);

}  // namespace server
