#include "server/families/paged_value.h"

#include <algorithm>
#include <cassert>
#include <cstring>

#include "storage/rdb/module_data.h"
#include "storage/types/mover.h"
#include "storage/types/size_class.h"

namespace server {

std::optional<PagedValue::Position> PagedValue::Locate(uint64_t offset, size_t count) const {
  for (size_t table = 0; table < tables_.size(); ++table) {
    const size_t bytes = tables_[table].bytes;
    if (offset < bytes) {
      if (count > bytes - offset) break;
      return Position{table, offset};
    }
    offset -= bytes;
  }
  return std::nullopt;
}

std::string PagedValue::Read(Position from, size_t count_max) const {
  const size_t count = std::min(count_max, table_bytes(from.table) - from.offset);
  std::string bytes;
  bytes.reserve(count);
  while (bytes.size() < count) {
    const size_t step = std::min(count - bytes.size(), kPageBytes - from.offset % kPageBytes);
    bytes.append(At(from), step);
    from.offset += step;
  }
  return bytes;
}

void PagedValue::Write(Position to, std::string_view bytes) {
  assert(to.offset + bytes.size() <= table_bytes(to.table));
  while (!bytes.empty()) {
    const size_t page = tables_[to.table].PageOf(to.offset);
    const size_t step = std::min(bytes.size(), kPageBytes - to.offset % kPageBytes);
    char* target = pages_[page].data.get() + to.offset % kPageBytes;
    if (journal() != nullptr) {
      OnUndo<PagedValue>(
          [to, old = journal()->Copy({target, step})](PagedValue& value) { value.Write(to, old); });
    }
    std::memcpy(target, bytes.data(), step);
    bytes.remove_prefix(step);
    to.offset += step;
  }
}

void PagedValue::EncodeChunk(size_t index, std::string& out) const {
  out.append(pages_[index].data.get(), pages_[index].bytes);
}

uint64_t PagedValue::Defragment(uint64_t cursor, storage::Mover& mover) {
  constexpr size_t kPagesAtOnce = 16;
  if (cursor == 0) mover.Elements(tables_);
  if (cursor == 0) mover.Elements(pages_);
  for (const size_t end = std::min(cursor + kPagesAtOnce, pages_.size()); cursor < end; ++cursor) {
    Page& page = pages_[cursor];
    page.data.reset(mover.Block(page.data.release(), page.bytes));
  }
  return cursor < pages_.size() ? cursor : 0;
}

bool AreValidTables(std::span<const uint64_t> sizes) {
  uint64_t total = 0;
  for (const uint64_t bytes : sizes) {
    if (bytes == 0 || bytes > PagedValue::kTableBytesMax) return false;
    total += bytes;
  }
  return !sizes.empty() && sizes.size() <= PagedValue::kTablesMax && total <= PagedValue::kBytesMax;
}

bool AreTablesFilledBy(std::span<const uint64_t> sizes, std::span<const std::string_view> chunks) {
  size_t next = 0;
  for (const uint64_t bytes : sizes) {
    for (uint64_t offset = 0; offset < bytes; offset += PagedValue::kPageBytes, ++next) {
      if (next == chunks.size()) return false;
      if (chunks[next].size() != std::min(PagedValue::kPageBytes, bytes - offset)) return false;
    }
  }
  return next == chunks.size();
}

bool PagedValue::HasRoomFor(uint64_t bytes) const {
  return bytes > 0 && bytes <= kTableBytesMax && total_bytes_ + bytes <= kBytesMax &&
         tables_.size() < kTablesMax;
}

void PagedValue::AddTable(size_t bytes) {
  assert(HasRoomFor(bytes));
  tables_.push_back({.first_page = pages_.size(), .bytes = bytes});
  pages_.reserve(pages_.size() + (bytes + kPageBytes - 1) / kPageBytes);
  for (size_t offset = 0; offset < bytes; offset += kPageBytes) {
    const size_t page_bytes = std::min(kPageBytes, bytes - offset);
    // Unlike memset, calloc need not touch memory that is fresh from the kernel.
    std::unique_ptr<char, Free> data(static_cast<char*>(std::calloc(page_bytes, 1)));
    if (data == nullptr) std::abort();  // As everywhere in the keyspace.
    pages_.push_back({std::move(data), page_bytes});
    page_allocated_bytes_ += storage::AllocatedSize(page_bytes);
  }
  total_bytes_ += bytes;
  OnUndo<PagedValue>([](PagedValue& value) { value.DropTable(); });
}

void PagedValue::DropTable() {
  const Table last = tables_.back();
  for (; pages_.size() > last.first_page; pages_.pop_back())
    page_allocated_bytes_ -= storage::AllocatedSize(pages_.back().bytes);
  tables_.pop_back();
  total_bytes_ -= last.bytes;
  OnUndo<PagedValue>([last](PagedValue& value) { value.AddTable(last.bytes); });
}

void PagedValue::FillPages(std::span<const std::string_view> chunks) {
  assert(chunks.size() == pages_.size());
  for (size_t index = 0; index < chunks.size(); ++index)
    chunks[index].copy(pages_[index].data.get(), pages_[index].bytes);
}

void PagedValue::WriteTable(size_t table, storage::rdb::ModuleWriter& out) const {
  std::vector<std::string_view> pieces;
  for (size_t offset = 0; offset < table_bytes(table); offset += kPageBytes) {
    const Page& page = pages_[tables_[table].PageOf(offset)];
    pieces.emplace_back(page.data.get(), page.bytes);
  }
  out.StringOfPieces(pieces);
}

size_t PagedValue::allocated_bytes() const {
  return page_allocated_bytes_ + storage::AllocatedSize(tables_.capacity() * sizeof(Table)) +
         storage::AllocatedSize(pages_.capacity() * sizeof(Page));
}

}  // namespace server
