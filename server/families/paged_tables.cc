#include "server/families/paged_tables.h"

#include <algorithm>
#include <cassert>
#include <cstring>

#include "storage/rdb/module_data.h"
#include "storage/types/mover.h"
#include "storage/types/size_class.h"

namespace server {

std::optional<PagedTables::Position> PagedTables::Locate(uint64_t offset, size_t count) const {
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

std::string_view PagedTables::WithinPage(Position from, size_t count_max) const {
  return PageAt(tables_[from.table].PageOf(from.offset))
      .substr(from.offset % kPageBytes, count_max);
}

std::string PagedTables::Read(Position from, size_t count_max) const {
  const size_t count = std::min(count_max, table_bytes(from.table) - from.offset);
  std::string bytes;
  bytes.reserve(count);
  while (bytes.size() < count)
    bytes += WithinPage({from.table, from.offset + bytes.size()}, count - bytes.size());
  return bytes;
}

void PagedTables::Write(Position to, std::string_view bytes) {
  assert(to.offset + bytes.size() <= table_bytes(to.table));
  while (!bytes.empty()) {
    const size_t page = tables_[to.table].PageOf(to.offset);
    const size_t step = std::min(bytes.size(), kPageBytes - to.offset % kPageBytes);
    char* target = pages_[page].data.get() + to.offset % kPageBytes;
    if (!views_.empty())
      views_.BeforeSplice(page, {pages_[page].view(), {target, step}, bytes.substr(0, step)});
    std::memcpy(target, bytes.data(), step);
    bytes.remove_prefix(step);
    to.offset += step;
  }
}

void PagedTables::TakePage(FrozenParts& parts, size_t index, std::string& out) const {
  parts.Take(
      index, [&](std::string& to) { to += pages_[index].view(); }, out);
}

uint64_t PagedTables::Defragment(uint64_t cursor, storage::Mover& mover) {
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
    if (bytes == 0 || bytes > PagedTables::kTableBytesMax) return false;
    total += bytes;
  }
  return !sizes.empty() && sizes.size() <= PagedTables::kTablesMax &&
         total <= PagedTables::kBytesMax;
}

bool PagedTables::HasRoomFor(uint64_t bytes) const {
  return bytes > 0 && bytes <= kTableBytesMax && total_bytes_ + bytes <= kBytesMax &&
         tables_.size() < kTablesMax;
}

void PagedTables::DeclareTable(size_t bytes) {
  assert(HasRoomFor(bytes));
  tables_.push_back({.first_page = pages_.size(), .bytes = bytes});
  pages_.reserve(pages_.size() + (bytes + kPageBytes - 1) / kPageBytes);
  for (size_t offset = 0; offset < bytes; offset += kPageBytes)
    pages_.push_back({nullptr, std::min(kPageBytes, bytes - offset)});
  total_bytes_ += bytes;
}

void PagedTables::Allocate(Page& page) {
  constexpr size_t kKernelPageBytes = 4096;
  page.data.reset(static_cast<char*>(std::calloc(page.bytes, 1)));
  if (page.data == nullptr) std::abort();  // As everywhere in the keyspace.
  // The budget sees only memory that was written, and would grant the rest a second time.
  volatile char* data = page.data.get();
  for (size_t offset = 0; offset < page.bytes; offset += kKernelPageBytes) data[offset] = 0;
  page_allocated_bytes_ += storage::AllocatedSize(page.bytes);
}

void PagedTables::AllocatePages() {
  for (Page& page : pages_) {
    if (page.data == nullptr) Allocate(page);
  }
}

void PagedTables::DropTable() {
  const Table last = tables_.back();
  for (; pages_.size() > last.first_page; pages_.pop_back()) {
    views_.BeforeReplace(pages_.size() - 1, [&](std::string& out) { out += pages_.back().view(); });
    page_allocated_bytes_ -= storage::AllocatedSize(pages_.back().bytes);
  }
  tables_.pop_back();
  total_bytes_ -= last.bytes;
}

bool PagedTables::LoadPage(size_t index, std::string_view bytes) {
  Page& page = pages_[index];
  if (bytes.size() != page.bytes) return false;
  Allocate(page);
  bytes.copy(page.data.get(), page.bytes);
  return true;
}

bool PagedTables::ReadTable(storage::rdb::ModuleReader& in) {
  const Table& table = tables_.back();
  size_t offset = 0;
  size_t next_page = table.first_page;
  for (std::string_view piece = in.StringBytes(); !piece.empty(); piece = in.StringBytes()) {
    if (piece.size() > table.bytes - offset) return false;
    while (next_page <= table.PageOf(offset + piece.size() - 1)) Allocate(pages_[next_page++]);
    Write({tables_.size() - 1, offset}, piece);
    offset += piece.size();
  }
  return in.ok() && offset == table.bytes;
}

bool PagedTables::WriteTable(size_t table, storage::StoredChunks* stored,
                             storage::rdb::ModuleWriter& out) const {
  const size_t first = tables_[table].first_page;
  const size_t last = tables_[table].PageOf(table_bytes(table) - 1);
  if (stored == nullptr) {
    std::vector<std::string_view> pieces;
    for (size_t page = first; page <= last; ++page) pieces.push_back(pages_[page].view());
    out.StringOfPieces(pieces);
    return true;
  }
  out.BeginString(table_bytes(table));
  for (size_t page = first; page <= last; ++page) {
    const std::string_view chunk = ReadChunk(*stored, page);
    if (chunk.size() != pages_[page].bytes) return false;
    out.StringBytes(chunk);
  }
  return true;
}

size_t PagedTables::allocated_bytes() const {
  return page_allocated_bytes_ + storage::AllocatedSize(tables_.capacity() * sizeof(Table)) +
         storage::AllocatedSize(pages_.capacity() * sizeof(Page));
}

}  // namespace server
