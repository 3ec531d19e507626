#include "server/partition/replica/log_spool.h"

#include <algorithm>
#include <cassert>
#include <functional>
#include <utility>

#include "storage/disk/temporary_file.h"

namespace server {
namespace {

constexpr uint64_t kSpoolFileBytes = 32 << 20;
constexpr size_t kSpoolWriteBytes = 4 << 20;
constexpr size_t kSpoolBlockBytes = 256 << 10;

// A block:  (head | payload)*, in the byte order of this process
struct SpooledHead {
  uint64_t size;
  uint64_t kind;
  uint64_t checksum;
};

uint64_t SpooledChecksum(std::string_view payload, uint64_t kind, raft::Index index) {
  return std::hash<std::string_view>()(payload) + kind + (index << 8);
}

}  // namespace

struct LogSpool::Writing {
  std::vector<raft::Entry> entries;
  std::vector<Block> blocks;  // The first is there from the start, and empty.
  storage::Status status;

  // A large payload is written from where it is.
  storage::Status Write() {
    const std::shared_ptr<storage::File> file = blocks.back().file;
    std::string bytes;
    for (const raft::Entry& entry : entries) {
      if (const Block last = blocks.back(); last.size >= kSpoolBlockBytes)
        blocks.push_back({last.last, last.last, file, last.offset + last.size, 0});
      Block& block = blocks.back();
      const std::string_view payload = entry.payload ? *entry.payload : std::string_view();
      const auto kind = static_cast<uint64_t>(entry.kind);
      const SpooledHead head{payload.size(), kind, SpooledChecksum(payload, kind, entry.index)};
      bytes.append(reinterpret_cast<const char*>(&head), sizeof head);
      block.last = entry.index;
      block.size += sizeof head + payload.size();
      if (block.size < kSpoolBlockBytes && &entry != &entries.back()) {
        bytes += payload;
        continue;
      }
      const std::string_view pieces[] = {bytes, payload};
      if (storage::Status written = file->WritePiecesAt(block.offset, pieces); !written)
        return written;
      bytes.clear();
    }
    return {};
  }
};

void LogSpool::Extend(const raft::Log& log, raft::Index after, raft::Index commit,
                      std::function<void()> done) {
  assert(empty() || after == end());
  assert(after >= log.window_start());
  if (executor_ == nullptr || writing_ || error_ || after >= commit) return;
  const auto writing = writing_ = std::make_shared<Writing>();
  if (empty()) terms_ = {{after, log.TermAt(after).value_or(0)}};
  for (size_t bytes = 0; after + writing->entries.size() < commit && bytes < kSpoolWriteBytes;) {
    const raft::Entry& entry =
        writing->entries.emplace_back(*log.Find(after + writing->entries.size() + 1));
    if (terms_.rbegin()->second != entry.term) terms_[entry.index] = entry.term;
    bytes += sizeof entry + entry.payload_bytes();
  }
  const uint64_t offset = empty() ? kSpoolFileBytes : blocks_.back().offset + blocks_.back().size;
  if (offset < kSpoolFileBytes) {
    writing->blocks.push_back({after, after, blocks_.back().file, offset, 0});
  } else {
    const auto file = std::make_shared<storage::TemporaryFile>(
        path_ + "-" + std::to_string(++files_), /*spare_bytes=*/2 * kSpoolFileBytes);
    writing->blocks.push_back({after, after, file, 0, 0});
  }
  executor_->Run([writing] { writing->status = writing->Write(); },
                 lifetime_.Guard([this, writing, done = std::move(done)] {
                   if (writing != writing_) return;
                   OnWritten(*writing);
                   done();
                 }));
}

// Unsynced pages count against a container's limit. The next write does not wait for the sync.
void LogSpool::OnWritten(Writing& writing) {
  writing_.reset();
  if (!writing.status) {
    error_ = writing.status.error();
    return;
  }
  for (const Block& block : writing.blocks) bytes_ += blocks_.emplace_back(block).size;
  const Block& last = blocks_.back();
  if (writing.blocks.front().offset / kSpoolWriteBytes !=
      (last.offset + last.size) / kSpoolWriteBytes)
    executor_->Run([file = last.file] { (void)file->SyncData(); }, [] {});
}

void LogSpool::Release(raft::Index up_to) {
  if (!empty() && end() <= up_to) {
    writing_.reset();
    cached_.clear();
  }
  while (!empty() && blocks_.front().last <= up_to) {
    Block block = std::move(blocks_.front());
    blocks_.pop_front();
    bytes_ -= block.size;
    // Removing a file would stall the event loop.
    if (empty() || blocks_.front().file != block.file)
      executor_->Run([file = std::move(block.file)]() mutable { file.reset(); }, [] {});
  }
}

void LogSpool::Clear() {
  Release(raft::kIndexMax);
  writing_.reset();
  error_.reset();
}

std::optional<raft::Term> LogSpool::TermAt(raft::Index index) const {
  if (empty() || index < start() || index > end()) return std::nullopt;
  return std::prev(terms_.upper_bound(index))->second;
}

std::vector<raft::Entry> LogSpool::Read(raft::Index first, size_t bytes_max) const {
  if (empty() || is_damaged() || first <= start() || first > end()) return {};
  const Block& block = *std::ranges::lower_bound(blocks_, first, {}, &Block::last);
  if ((cached_.empty() || cached_.back().index != block.last) && !Cache(block)) {
    error_ = storage::Error{storage::Code::kCorrupt, path_ + ": an entry cannot be read back"};
    return {};
  }
  std::vector<raft::Entry> entries;
  size_t bytes = 0;
  for (const raft::Entry& entry : std::span(cached_).subspan(first - block.after - 1)) {
    bytes += entry.payload_bytes();
    if (bytes > bytes_max && !entries.empty()) return entries;
    entries.push_back(entry);
  }
  cached_.clear();
  return entries;
}

// Only a block's last payload can be large. It is read by itself, and so needs no second copy.
bool LogSpool::Cache(const Block& block) const {
  const auto read = [&](uint64_t at, std::string& out) {
    return block.file->ReadAt(block.offset + at, out.data(), out.size()) == out.size();
  };
  cached_.clear();
  std::string bytes(std::min(block.size, 2 * kSpoolBlockBytes), '\0');
  if (!read(0, bytes)) return false;
  size_t at = 0;
  for (raft::Index index = block.after + 1; index <= block.last; ++index) {
    SpooledHead head = {};
    if (at + sizeof head > bytes.size()) return false;
    at += bytes.copy(reinterpret_cast<char*>(&head), sizeof head, at);
    if (head.size > block.size - at) return false;
    std::string payload = bytes.substr(at, head.size);
    if (payload.size() < head.size) {
      payload.resize(head.size);
      if (!read(at, payload)) return false;
    }
    at += head.size;
    if (SpooledChecksum(payload, head.kind, index) != head.checksum) return false;
    cached_.push_back(
        {TermAt(index).value_or(0), index, static_cast<raft::EntryKind>(head.kind),
         payload.empty() ? nullptr : std::make_shared<const std::string>(std::move(payload))});
  }
  return true;
}

}  // namespace server
