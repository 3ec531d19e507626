#include "server/transfer/redis/transcoding/spool.h"

#include <algorithm>
#include <cassert>

#include "storage/types/varint.h"

namespace server {
namespace {

constexpr size_t kRecordHeadBytesMax =
    (SortedRecords::Key().size() + 1) * storage::VarintSize(UINT64_MAX);

}  // namespace

// Each write is synced, because dirty pages count towards a container's memory.
void Spool::Append(std::string_view bytes) {
  while (new_file_ && tail_.size() + bytes.size() > kTailBytes) {
    const size_t step = kTailBytes - tail_.size();
    tail_.append(bytes, 0, step);
    bytes.remove_prefix(step);
    if (!file_) file_ = new_file_();
    if (status_) status_ = file_->WriteAt(file_bytes_, tail_);
    if (status_) status_ = file_->SyncData();
    file_bytes_ += tail_.size();
    tail_.clear();
  }
  tail_ += bytes;
}

std::string_view Spool::Read(uint64_t offset, size_t count) {
  assert(offset + count <= size());
  joined_.clear();
  while (status_ && joined_.size() < count) {
    const std::string_view bytes =
        BytesFrom(offset + joined_.size()).substr(0, count - joined_.size());
    if (status_ && bytes.size() == count) return bytes;
    joined_.reserve(count);
    joined_ += bytes;
  }
  return status_ ? joined_ : std::string_view();
}

std::string_view Spool::BytesFrom(uint64_t offset) {
  if (offset >= file_bytes_) return std::string_view(tail_).substr(offset - file_bytes_);
  cache_.resize(kCachedPages);
  const uint64_t number = offset / kPageBytes;
  Page& page = cache_[number % kCachedPages];
  if (std::exchange(page.number, number) != number) {
    page.bytes.resize(kPageBytes);
    const auto read = file_->ReadAt(number * kPageBytes, page.bytes.data(), kPageBytes);
    if (!read) status_ = std::unexpected(read.error());
    if (read && *read < kPageBytes)
      status_ = std::unexpected(storage::Error{storage::Code::kIo, "a temporary file has shrunk"});
  }
  return std::string_view(page.bytes).substr(offset % kPageBytes);
}

void SortedRecords::Add(const Key& key, std::initializer_list<std::string_view> parts) {
  size_t size = 0;
  for (const std::string_view part : parts) size += part.size();
  if (size >= kRunBytes) {  // It is a run of its own, and needs no copy.
    const uint64_t begin = spool_.size();
    WriteHead(key, size);
    for (const std::string_view part : parts) spool_.Append(part);
    return runs_.push_back({begin, spool_.size()});
  }
  records_.push_back({key, bytes_.size(), size});
  for (const std::string_view part : parts) bytes_ += part;
  if (bytes_.size() + records_.size() * sizeof(Record) >= kRunBytes) WriteRun();
}

// A record in the spool:  the key's numbers and the size, as varints | bytes
void SortedRecords::WriteHead(const Key& key, uint64_t size) {
  char head[kRecordHeadBytesMax];
  char* end = head;
  for (const uint64_t number : key) end = storage::PutVarint(end, number);
  spool_.Append({head, storage::PutVarint(end, size)});
}

bool SortedRecords::ReadHead(Run& run) {
  const std::string_view head =
      spool_.Read(run.next, std::min(kRecordHeadBytesMax, run.end - run.next));
  if (head.empty()) return false;
  const char* end = head.data();
  for (uint64_t& number : run.key) end = storage::GetVarint(end, number);
  run.next += static_cast<uint64_t>(storage::GetVarint(end, run.size) - head.data());
  return true;
}

void SortedRecords::WriteRun() {
  if (records_.empty()) return;
  std::ranges::sort(records_, {}, &Record::key);
  const uint64_t begin = spool_.size();
  for (const Record& record : records_) {
    WriteHead(record.key, record.size);
    spool_.Append(std::string_view(bytes_).substr(record.offset, record.size));
  }
  runs_.push_back({begin, spool_.size()});
  records_.clear();
  bytes_.clear();
}

bool SortedRecords::Merge(base::FunctionRef<bool(const Key&, std::string_view)> visit) {
  WriteRun();
  for (Run& run : runs_) ReadHead(run);
  std::ranges::make_heap(runs_, std::greater(), &Run::key);
  while (!runs_.empty()) {
    std::ranges::pop_heap(runs_, std::greater(), &Run::key);
    Run& run = runs_.back();
    const std::string_view record = spool_.Read(run.next, run.size);
    if (!spool_.status() || !visit(run.key, record)) return false;
    run.next += run.size;
    if (ReadHead(run)) {
      std::ranges::push_heap(runs_, std::greater(), &Run::key);
    } else {
      runs_.pop_back();
    }
  }
  return spool_.status().has_value();
}

}  // namespace server
