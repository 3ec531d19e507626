#include "storage/checkpoint/chunked_rows.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/system_random.h"
#include "storage/checkpoint/checkpoint_store_codec.h"

namespace storage {
namespace {

// The chunks of such a value get files of their own. A file with only new chunks then overlaps no
// older file, and causes no compaction.
constexpr size_t kOwnFilesBytesMin = 16 << 20;
constexpr size_t kWaitingChunkBytesMax = 4 << 20;

std::string AddressOf(const CheckpointRow& row) {
  std::string address;
  EncodeRowKey(address, row.database, row.hash, {});
  return address;
}

Result<ChunkList> DecodeStoredList(std::string_view bytes, const std::string& what) {
  std::optional<ChunkList> list = ChunkList::Decode(bytes);
  if (!list) return std::unexpected(Error{Code::kCorrupt, what + " has a damaged list of chunks"});
  return std::move(*list);
}

// Moves to `key`, and returns whether it exists. Stepping is cheaper than seeking.
Result<bool> StepOrSeek(rocksdb::Iterator& iterator, const std::string& key,
                        const std::string& what) {
  const auto is_there = [&] { return iterator.Valid() && iterator.key() == key; };
  if (iterator.Valid() && iterator.key().starts_with(kChunkPrefix) && !is_there()) iterator.Next();
  if (!is_there()) iterator.Seek(key);
  if (!iterator.status().ok()) return std::unexpected(RocksError(iterator.status(), what));
  return is_there();
}

Status DeleteChunks(SstFiles& files, const std::string& address,
                    const std::vector<uint64_t>& numbers) {
  for (const uint64_t number : numbers) {
    if (Status status = files.Delete(ChunkKey(address, number)); !status) return status;
  }
  return {};
}

}  // namespace

Status ChunkedRowWriter::ReadBase(const CheckpointFamily& base) {
  base_ = &base;
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  const std::unique_ptr<rocksdb::Iterator> iterator(
      base.database().NewIterator(options, base.handle()));
  const std::string& what = base.handle()->GetName();
  for (iterator->Seek(kChunkListPrefix);
       iterator->Valid() && iterator->key().starts_with(kChunkListPrefix); iterator->Next()) {
    Result<ChunkList> list = DecodeStoredList(iterator->value().ToStringView(), what);
    if (!list) return std::unexpected(list.error());
    owners_.emplace(iterator->key().ToStringView().substr(kChunkListPrefix.size()),
                    std::move(list->key));
  }
  if (!iterator->status().ok()) return std::unexpected(RocksError(iterator->status(), what));
  return {};
}

bool ChunkedRowWriter::MayChunk(const CheckpointRow& row) const {
  const auto owner = owners_.find(AddressOf(row));
  return owner == owners_.end() || owner->second == row.key;
}

Status ChunkedRowWriter::Put(const CheckpointRow& row) {
  if (Status status = value_ ? Status() : BeginValue(row); !status) return status;
  value_->chunker.Add(row.value, !row.continues, value_->added);
  if (!row.continues) return EndValue();
  if (value_->has_earlier_chunks && !value_->has_written) {
    size_t bytes = 0;
    for (const Chunker::Added& chunk : value_->added) bytes += chunk.bytes.size();
    if (bytes <= kWaitingChunkBytesMax) return {};
    files_.StartNewFile();
  }
  return WriteAdded();
}

Status ChunkedRowWriter::BeginValue(const CheckpointRow& row) {
  const std::string address = AddressOf(row);
  const bool is_new = owners_.emplace(address, row.key).second;
  Result<ChunkList> list =
      is_new ? Result<ChunkList>(ChunkList{std::string(row.key), base::RandomBits()})
             : ReadList(address);
  if (!list) return std::unexpected(list.error());
  value_ = std::make_unique<Value>(Value{address, !is_new, Chunker(std::move(*list))});
  return {};
}

Status ChunkedRowWriter::WriteAdded() {
  value_->has_written = true;
  for (const Chunker::Added& chunk : std::exchange(value_->added, {})) {
    if (Status status = files_.Put(ChunkKey(value_->address, chunk.number), chunk.bytes); !status)
      return status;
  }
  return {};
}

Status ChunkedRowWriter::EndValue() {
  const bool has_own_files = value_->chunker.size() >= kOwnFilesBytesMin;
  SstFiles& deletions = value_->has_written ? late_deletions_ : files_;
  if (has_own_files || value_->has_written) deletions.StartNewFile();
  Status status = DeleteChunks(deletions, value_->address, value_->chunker.Finish());
  if (status) status = WriteAdded();
  if (has_own_files) files_.StartNewFile();
  lists_[value_->address] = value_->chunker.list().Encode();
  value_.reset();
  return status;
}

Status ChunkedRowWriter::Drop(const CheckpointRow& row) {
  if (owners_.empty()) return {};
  const std::string address = AddressOf(row);
  const auto owner = owners_.find(address);
  if (owner == owners_.end() || owner->second != row.key) return {};
  const Result<ChunkList> list = ReadList(address);
  if (!list) return std::unexpected(list.error());
  lists_[address].clear();
  return DeleteChunks(files_, address, list->Numbers());
}

void ChunkedRowWriter::DeleteDatabase(int database) {
  const auto begin = owners_.lower_bound(FirstRowKey(database));
  const auto end = owners_.lower_bound(RowKeysEnd(database));
  if (begin == end) return;
  for (auto owner = begin; owner != end; ++owner) lists_[owner->first].clear();
  owners_.erase(begin, end);
  const std::string prefix(kChunkPrefix);
  files_.DeleteRange(prefix + FirstRowKey(database), prefix + RowKeysEnd(database));
}

Status ChunkedRowWriter::Adopt(ChunkedRowWriter& part) {
  owners_.merge(part.owners_);
  lists_.merge(part.lists_);
  if (part.lists_.empty()) return {};
  return std::unexpected(Error{Code::kInvalid, "two parts of a checkpoint share a hash"});
}

Status ChunkedRowWriter::WriteLists(SstFiles& rows) const {
  for (const auto& [address, list] : lists_) {
    const std::string key = ChunkListKey(address);
    if (Status status = list.empty() ? rows.Delete(key) : rows.Put(key, list); !status)
      return status;
  }
  return {};
}

bool ChunkedRowWriter::has_chunks() const {
  return std::ranges::any_of(owners_, [this](const auto& owner) {
    const auto changed = lists_.find(owner.first);
    return changed == lists_.end() || !changed->second.empty();
  });
}

Result<ChunkList> ChunkedRowWriter::ReadList(const std::string& address) const {
  if (base_ == nullptr || lists_.contains(address))
    return std::unexpected(Error{Code::kInvalid, "a checkpoint has the same row twice"});
  const std::string& what = base_->handle()->GetName();
  std::string bytes;
  const rocksdb::Status status =
      base_->database().Get(rocksdb::ReadOptions(), base_->handle(), ChunkListKey(address), &bytes);
  if (!status.ok()) return std::unexpected(RocksError(status, what));
  return DecodeStoredList(bytes, what);
}

Result<uint64_t> ChunkReader::Begin(rocksdb::Iterator& iterator, const CheckpointRow& row,
                                    const std::string& what) {
  address_ = AddressOf(row);
  next_ = 0;
  uint64_t size = 0;
  const Result<bool> has_list = StepOrSeek(iterator, ChunkListKey(address_), what);
  if (!has_list) return std::unexpected(has_list.error());
  if (!*has_list) return size;
  Result<ChunkList> list = DecodeStoredList(iterator.value().ToStringView(), what);
  if (!list) return std::unexpected(list.error());
  if (list->key != row.key) return size;
  list_ = std::move(*list);
  for (const StoredChunk& chunk : list_.used) size += chunk.size;
  return size;
}

Result<std::string_view> ChunkReader::Next(rocksdb::Iterator& iterator, const std::string& what) {
  const StoredChunk& chunk = list_.used[next_++];
  const Result<bool> found = StepOrSeek(iterator, ChunkKey(address_, chunk.number), what);
  if (!found) return std::unexpected(found.error());
  if (!*found) return std::unexpected(Error{Code::kCorrupt, what + " lacks a chunk"});
  const std::string_view bytes = iterator.value().ToStringView();
  if (bytes.size() != chunk.size || DigestOfChunk(bytes, list_.seed) != chunk.digest)
    return std::unexpected(Error{Code::kCorrupt, what + " has a wrong chunk"});
  return bytes;
}

}  // namespace storage
