#include "server/families/paged_value.h"

#include <algorithm>
#include <cassert>
#include <cstring>
#include <utility>

#include "storage/rdb/module_data.h"
#include "storage/types/mover.h"
#include "storage/types/size_class.h"

namespace server {

class PagedValue::Builder final : public storage::FamilyBuilder {
 public:
  explicit Builder(std::unique_ptr<PagedValue> value) : value_(std::move(value)) {}

  bool Add(std::string_view chunk) override {
    return added_ < value_->chunk_count() && value_->LoadChunk(added_++, chunk);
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
    if (!views_.empty())
      views_.BeforeSplice(page, {pages_[page].view(), {target, step}, bytes.substr(0, step)});
    std::memcpy(target, bytes.data(), step);
    bytes.remove_prefix(step);
    to.offset += step;
  }
}

void PagedValue::EncodeChunk(size_t index, std::string& out) const { out += pages_[index].view(); }

void PagedValue::TakePage(FrozenParts& parts, size_t index, std::string& out) const {
  parts.Take(
      index, [&](std::string& to) { to += pages_[index].view(); }, out);
}

std::unique_ptr<storage::FamilyView> PagedValue::Freeze(storage::FamilyView::Kind /*kind*/) const {
  return FreezeChunks(*this, views_, pages_.size(), std::bind_front(&PagedValue::TakePage, this));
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

bool PagedValue::HasRoomFor(uint64_t bytes) const {
  return bytes > 0 && bytes <= kTableBytesMax && total_bytes_ + bytes <= kBytesMax &&
         tables_.size() < kTablesMax;
}

void PagedValue::DeclareTable(size_t bytes) {
  assert(HasRoomFor(bytes));
  tables_.push_back({.first_page = pages_.size(), .bytes = bytes});
  pages_.reserve(pages_.size() + (bytes + kPageBytes - 1) / kPageBytes);
  for (size_t offset = 0; offset < bytes; offset += kPageBytes)
    pages_.push_back({nullptr, std::min(kPageBytes, bytes - offset)});
  total_bytes_ += bytes;
}

void PagedValue::Allocate(Page& page) {
  constexpr size_t kKernelPageBytes = 4096;
  page.data.reset(static_cast<char*>(std::calloc(page.bytes, 1)));
  if (page.data == nullptr) std::abort();  // As everywhere in the keyspace.
  // The budget sees only memory that was written, and would grant the rest a second time.
  volatile char* data = page.data.get();
  for (size_t offset = 0; offset < page.bytes; offset += kKernelPageBytes) data[offset] = 0;
  page_allocated_bytes_ += storage::AllocatedSize(page.bytes);
}

void PagedValue::AllocatePages() {
  for (Page& page : pages_) {
    if (page.data == nullptr) Allocate(page);
  }
}

void PagedValue::AddTable(size_t bytes) {
  DeclareTable(bytes);
  AllocatePages();
  OnUndo<PagedValue>([](PagedValue& value) { value.DropTable(); });
}

void PagedValue::DropTable() {
  const Table last = tables_.back();
  for (; pages_.size() > last.first_page; pages_.pop_back()) {
    views_.BeforeReplace(pages_.size() - 1, [&](std::string& out) { out += pages_.back().view(); });
    page_allocated_bytes_ -= storage::AllocatedSize(pages_.back().bytes);
  }
  tables_.pop_back();
  total_bytes_ -= last.bytes;
  OnUndo<PagedValue>([last](PagedValue& value) { value.AddTable(last.bytes); });
}

bool PagedValue::LoadChunk(size_t index, std::string_view chunk) {
  Page& page = pages_[index];
  if (chunk.size() != page.bytes) return false;
  Allocate(page);
  chunk.copy(page.data.get(), page.bytes);
  return true;
}

bool PagedValue::ReadTable(storage::rdb::ModuleReader& in) {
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

bool PagedValue::WriteTable(size_t table, storage::StoredChunks* stored,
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

size_t PagedValue::allocated_bytes() const {
  return page_allocated_bytes_ + storage::AllocatedSize(tables_.capacity() * sizeof(Table)) +
         storage::AllocatedSize(pages_.capacity() * sizeof(Page));
}

}  // namespace server
