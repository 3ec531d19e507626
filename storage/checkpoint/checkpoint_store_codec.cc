#include "storage/checkpoint/checkpoint_store_codec.h"

#include <xxhash.h>

#include <cassert>
#include <utility>
#include <vector>

#include "storage/keyspace/database_numbers.h"

namespace storage {
namespace {

constexpr int kWidePrefix = kLowDatabases + 2;
constexpr uint64_t kInfoVersion = 1;
constexpr uint64_t kInfoVersionOfReplica = 2;   // Written only with a master position.
constexpr uint64_t kInfoVersionWithChunks = 3;  // Written only while a value is stored as chunks.
constexpr uint64_t kInfoVersionWithFiles = 4;   // Written only while there are value files.
constexpr uint64_t kInfoVersionWithNewerRows = 5;
constexpr uint64_t kInfoVersionWithDictionaries = 6;

void PutBigEndian(std::string& out, uint64_t value) {
  for (int shift = 56; shift >= 0; shift -= 8) out.push_back(static_cast<char>(value >> shift));
}

uint64_t GetBigEndian(std::string_view bytes) {
  uint64_t value = 0;
  for (size_t i = 0; i < 8; ++i) value = value << 8 | static_cast<unsigned char>(bytes[i]);
  return value;
}

void PutText(std::string& out, std::string_view text) {
  PutBigEndian(out, text.size());
  out += text;
}

void PutPrefix(std::string& out, int stored_number) {
  if (stored_number <= kLowDatabases) return out.push_back(static_cast<char>(stored_number + 1));
  for (const int byte : {kWidePrefix, stored_number >> 8, stored_number})
    out.push_back(static_cast<char>(byte));
}

// Takes numbers off the front; `ok` turns false when there are none left.
class Numbers {
 public:
  explicit Numbers(std::string_view bytes) : bytes_(bytes) {}

  uint64_t Next() {
    if (bytes_.size() < 8) {
      ok_ = false;
      return 0;
    }
    const uint64_t value = GetBigEndian(bytes_);
    bytes_.remove_prefix(8);
    return value;
  }

  std::vector<raft::NodeId> NextList() {
    std::vector<raft::NodeId> list;
    const uint64_t count = Next();
    if (count > bytes_.size() / 8) ok_ = false;
    for (uint64_t i = 0; ok_ && i < count; ++i) list.push_back(Next());
    return list;
  }

  std::string_view NextText() {
    const uint64_t size = Next();
    if (size > bytes_.size()) ok_ = false;
    if (!ok_) return {};
    return std::exchange(bytes_, bytes_.substr(size)).substr(0, size);
  }

  std::string_view TakeRest() { return std::exchange(bytes_, {}); }
  bool AllTaken() const { return ok_ && bytes_.empty(); }

 private:
  std::string_view bytes_;
  bool ok_ = true;
};

}  // namespace

void EncodeRowKey(std::string& out, int database, uint64_t hash, std::string_view key) {
  assert(database >= 0);
  assert(database < kStoredDatabases);
  out.clear();
  PutPrefix(out, StoredNumberOf(database));
  PutBigEndian(out, hash);
  out.append(key);
}

std::optional<CheckpointRow> DecodeRowKey(std::string_view bytes) {
  const auto byte = [bytes](size_t at) -> int { return static_cast<unsigned char>(bytes[at]); };
  const bool wide = !bytes.empty() && byte(0) == kWidePrefix;
  const size_t prefix_bytes = wide ? 3 : 1;
  if (bytes.size() < prefix_bytes + sizeof(uint64_t)) return std::nullopt;
  const int number = wide ? byte(1) << 8 | byte(2) : byte(0) - 1;
  if (number < 0 || number >= kStoredDatabases || wide != (number > kLowDatabases))
    return std::nullopt;
  CheckpointRow row;
  row.database = DatabaseStoredAs(number);
  row.hash = GetBigEndian(bytes.substr(prefix_bytes));
  row.key = bytes.substr(prefix_bytes + sizeof(uint64_t));
  return row;
}

std::string FirstRowKey(int database) {
  std::string key;
  PutPrefix(key, StoredNumberOf(database));
  return key;
}

std::string RowKeysEnd(int database) {
  std::string key;
  PutPrefix(key, StoredNumberOf(database) + 1);
  return key;
}

std::string ChunkKey(std::string_view address, uint64_t number) {
  std::string key(kChunkPrefix);
  key += address;
  PutBigEndian(key, number);
  return key;
}

std::string ChunkListKey(std::string_view address) {
  return std::string(kChunkListPrefix).append(address);
}

// All numbers are u64, big-endian like those in the keys:
//   version | term | index | voters, outgoing, learners (each: count, ids) | hash seed | keys |
//   from version 4 on: value files (count, numbers) |
//   in version 6: dictionaries (count, each: size and prefix, size and StoredDictionary::Encode) |
//   from version 2 on: master position, as text | XXH3 of all before
std::string EncodeCheckpointInfo(const CheckpointInfo& info, bool has_chunks) {
  std::string out;
  uint64_t version = info.master_position.empty() ? kInfoVersion : kInfoVersionOfReplica;
  if (has_chunks) version = kInfoVersionWithChunks;
  if (!info.value_files.empty()) version = kInfoVersionWithFiles;
  if (info.has_newer_rows) version = kInfoVersionWithNewerRows;
  if (!info.dictionaries.empty()) version = kInfoVersionWithDictionaries;
  PutBigEndian(out, version);
  PutBigEndian(out, info.snapshot.last.term);
  PutBigEndian(out, info.snapshot.last.index);
  const raft::Configuration& configuration = info.snapshot.configuration;
  for (const auto* list :
       {&configuration.voters, &configuration.outgoing, &configuration.learners}) {
    PutBigEndian(out, list->size());
    for (const raft::NodeId id : *list) PutBigEndian(out, id);
  }
  PutBigEndian(out, info.hash_seed);
  PutBigEndian(out, info.keys);
  if (version >= kInfoVersionWithFiles) PutBigEndian(out, info.value_files.size());
  for (const uint32_t file : info.value_files) PutBigEndian(out, file);
  if (version >= kInfoVersionWithDictionaries) PutBigEndian(out, info.dictionaries.size());
  for (const StoredDictionary& dictionary : info.dictionaries) {
    PutText(out, dictionary.prefix);
    PutText(out, dictionary.Encode());
  }
  out += info.master_position;
  PutBigEndian(out, XXH3_64bits(out.data(), out.size()));
  return out;
}

Result<CheckpointInfo> DecodeCheckpointInfo(std::string_view bytes) {
  const auto corrupt = std::unexpected(Error{Code::kCorrupt, "damaged checkpoint info"});
  if (bytes.size() < 16) return corrupt;
  const std::string_view body = bytes.substr(0, bytes.size() - 8);
  if (GetBigEndian(bytes.substr(body.size())) != XXH3_64bits(body.data(), body.size())) {
    return corrupt;
  }
  Numbers numbers(body);
  const uint64_t version = numbers.Next();
  if (version < kInfoVersion || version > kInfoVersionWithDictionaries) {
    return std::unexpected(Error{Code::kInvalid, "checkpoint format version " +
                                                     std::to_string(version) +
                                                     " is not one that this program knows"});
  }
  CheckpointInfo info;
  info.snapshot.last.term = numbers.Next();
  info.snapshot.last.index = numbers.Next();
  info.snapshot.configuration.voters = numbers.NextList();
  info.snapshot.configuration.outgoing = numbers.NextList();
  info.snapshot.configuration.learners = numbers.NextList();
  info.hash_seed = numbers.Next();
  info.keys = numbers.Next();
  info.has_newer_rows = version >= kInfoVersionWithNewerRows;
  if (version >= kInfoVersionWithFiles) {
    for (const uint64_t file : numbers.NextList())
      info.value_files.push_back(static_cast<uint32_t>(file));
  }
  const uint64_t dictionaries = version >= kInfoVersionWithDictionaries ? numbers.Next() : 0;
  while (info.dictionaries.size() < dictionaries) {
    const std::string_view prefix = numbers.NextText();
    std::optional<StoredDictionary> stored = StoredDictionary::Decode(prefix, numbers.NextText());
    if (!stored) return corrupt;
    info.dictionaries.push_back(std::move(*stored));
  }
  if (version >= kInfoVersionOfReplica) info.master_position = numbers.TakeRest();
  if (!numbers.AllTaken()) return corrupt;
  return info;
}

}  // namespace storage
