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

std::string AddressOf(const CheckpointRow& row) {
  std::string address;
  EncodeRowKey(address, row.database, row.hash, {});
  return address;
}

Result<ChunkList> DecodeStoredList(std::string_view bytes, const std::string& what) {
  std::optional<ChunkList> list = ChunkList::Decode(bytes);
  if (!list) return tl::unexpected(Error{Code::kCorrupt, what + " has a damaged list of chunks"});
  return std::move(*list);
}

// Moves to `key`, and returns whether it exists. Stepping is cheaper than seeking.
Result<bool> StepOrSeek(rocksdb::Iterator& iterator, const std::string& key,
                        const std::string& what) {
  const auto is_there = [&] { return iterator.Valid() && iterator.key() == key; };
  if (iterator.Valid() && iterator.key().starts_with(kChunkPrefix) && !is_there()) iterator.Next();
  if (!is_there()) iterator.Seek(key);
  if (!iterator.status().ok()) return tl::unexpected(RocksError(iterator.status(), what));
  return is_there();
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
    if (!list) return tl::unexpected(list.error());
    owners_.emplace(iterator->key().ToStringView().substr(kChunkListPrefix.size()),
                    std::move(list->key));
  }
  if (!iterator->status().ok()) return tl::unexpected(RocksError(iterator->status(), what));
  return {};
}

Result<bool> ChunkedRowWriter::Put(const CheckpointRow& row) {
  const bool is_large = allows_chunks_ && row.value.size() >= kChunkedValueBytesMin;
  if (!is_large && owners_.empty()) return false;
  const std::string address = AddressOf(row);
  const auto owner = owners_.find(address);
  const bool has_owner = owner != owners_.end();
  if (has_owner ? owner->second != row.key : !is_large) return false;
  if (has_owner && (base_ == nullptr || lists_.contains(address)))
    return tl::unexpected(Error{Code::kInvalid, "a checkpoint has the same row twice"});

  Result<ChunkList> list =
      has_owner ? ReadList(address)
                : Result<ChunkList>(ChunkList{std::string(row.key), base::RandomBits()});
  if (!list) return tl::unexpected(list.error());
  const ChunkChanges changes =
      is_large ? UpdateChunkList(*list, row.value) : ChunkChanges{list->Numbers(), {}};
  const bool has_own_files = row.value.size() >= kOwnFilesBytesMin;
  if (has_own_files) files_.StartNewFile();
  if (Status status = Write(address, changes); !status) return tl::unexpected(status.error());
  if (has_own_files) files_.StartNewFile();
  owners_.emplace(address, row.key);
  lists_[address] = is_large ? list->Encode() : "";
  return is_large;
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
  return tl::unexpected(Error{Code::kInvalid, "two parts of a checkpoint share a hash"});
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
  const std::string& what = base_->handle()->GetName();
  std::string bytes;
  const rocksdb::Status status =
      base_->database().Get(rocksdb::ReadOptions(), base_->handle(), ChunkListKey(address), &bytes);
  if (!status.ok()) return tl::unexpected(RocksError(status, what));
  return DecodeStoredList(bytes, what);
}

Status ChunkedRowWriter::Write(const std::string& address, const ChunkChanges& changes) {
  for (const uint64_t number : changes.deleted) {
    if (Status status = files_.Delete(ChunkKey(address, number)); !status) return status;
  }
  for (const ChunkChanges::Added& chunk : changes.added) {
    if (Status status = files_.Put(ChunkKey(address, chunk.number), chunk.bytes); !status)
      return status;
  }
  return {};
}

Result<std::string> JoinChunks(rocksdb::Iterator& iterator, const CheckpointRow& row,
                               const std::string& what) {
  const std::string address = AddressOf(row);
  const Result<bool> has_list = StepOrSeek(iterator, ChunkListKey(address), what);
  if (!has_list) return tl::unexpected(has_list.error());
  if (!*has_list) return std::string();
  const Result<ChunkList> list = DecodeStoredList(iterator.value().ToStringView(), what);
  if (!list) return tl::unexpected(list.error());
  if (list->key != row.key) return std::string();

  struct Placed {
    const StoredChunk* chunk;
    size_t offset;
  };
  std::vector<Placed> placed;
  size_t size = 0;
  for (const StoredChunk& chunk : list->used) {
    placed.push_back({&chunk, size});
    size += chunk.size;
  }
  // Read in the order of the files.
  std::ranges::sort(placed, {}, [](const Placed& each) { return each.chunk->number; });
  std::string value(size, '\0');
  for (const auto& [chunk, offset] : placed) {
    const Result<bool> found = StepOrSeek(iterator, ChunkKey(address, chunk->number), what);
    if (!found) return tl::unexpected(found.error());
    if (!*found) return tl::unexpected(Error{Code::kCorrupt, what + " lacks a chunk"});
    const std::string_view bytes = iterator.value().ToStringView();
    if (bytes.size() != chunk->size || DigestOfChunk(bytes, list->seed) != chunk->digest)
      return tl::unexpected(Error{Code::kCorrupt, what + " has a wrong chunk"});
    bytes.copy(value.data() + offset, bytes.size());
  }
  return value;
}

}  // namespace storage
