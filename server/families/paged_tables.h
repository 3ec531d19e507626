// Byte arrays of fixed sizes, called tables, in pages. Every change is announced to the views. The
// owner, a PagedValue, writes the journal.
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

class PagedTables {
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

  // Gives pages of zeros to the tables that were only declared.
  void AllocatePages();

  bool HasRoomFor(uint64_t bytes) const;  // For one more table.
  void DropTable();                       // The last one.
  void DeclareTable(size_t bytes);        // It has no pages yet.
  // Fills the last declared table from a string of its size, after ModuleReader::BeginString.
  bool ReadTable(storage::rdb::ModuleReader& in);
  bool WriteTable(size_t table, storage::StoredChunks* stored,
                  storage::rdb::ModuleWriter& out) const;

  // The pages are the first chunks, and the first parts of a view.
  size_t page_count() const { return pages_.size(); }
  std::string_view PageAt(size_t index) const { return pages_[index].view(); }
  bool LoadPage(size_t index, std::string_view bytes);  // False if the size is wrong.
  PartViews& views() const { return views_; }
  void TakePage(FrozenParts& parts, size_t index, std::string& out) const;

  // The bytes from here to the end of the page are contiguous.
  const char* At(Position position) const {
    return pages_[tables_[position.table].PageOf(position.offset)].data.get() +
           position.offset % kPageBytes;
  }
  uint8_t Byte(Position position) const { return static_cast<uint8_t>(*At(position)); }
  std::string_view WithinPage(Position from, size_t count_max) const;

  uint64_t Defragment(uint64_t cursor, storage::Mover& mover);
  size_t allocated_bytes() const;  // Without the object itself.

 private:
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

  void Allocate(Page& page);

  mutable PartViews views_;
  std::vector<Table> tables_;
  std::vector<Page> pages_;
  size_t total_bytes_ = 0;
  size_t page_allocated_bytes_ = 0;
};

// Whether tables of these sizes are within the limits of PagedTables.
bool AreValidTables(std::span<const uint64_t> sizes);

}  // namespace server
