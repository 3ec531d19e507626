#include "server/partition/replica/snapshot_rows.h"

#include <algorithm>

#include "base/little_endian.h"
#include "storage/keyspace/database_numbers.h"

namespace server {
namespace {

constexpr size_t kRowHeaderBytes = 8 + 1 + 4 + 4;
constexpr uint8_t kWideTag = 255;
constexpr uint32_t kLongTag = UINT32_MAX;

void AppendHeader(const storage::CheckpointRow& row, uint64_t size, std::string& out) {
  base::PutInteger(row.hash, out);
  const int number =
      row.database == kDictionaryDatabase ? row.database : storage::StoredNumberOf(row.database);
  const bool wide = number > storage::kLowDatabases;
  base::PutInteger(wide ? kWideTag : static_cast<uint8_t>(number), out);
  base::PutInteger(static_cast<uint32_t>(row.key.size()), out);
  base::PutInteger(static_cast<uint32_t>(std::min<uint64_t>(size, kLongTag)), out);
  if (wide) base::PutInteger(static_cast<uint16_t>(number), out);
  if (size >= kLongTag) base::PutInteger(size, out);
}

bool IsWide(std::string_view row) { return base::GetInteger<uint8_t>(row.data() + 8) == kWideTag; }
uint32_t ShortSize(std::string_view row) { return base::GetInteger<uint32_t>(row.data() + 13); }
bool ComesInPieces(std::string_view row) { return ShortSize(row) > storage::kCheckpointPieceBytes; }
size_t KeyOffset(std::string_view row) {
  return kRowHeaderBytes + (IsWide(row) ? 2 : 0) + (ShortSize(row) == kLongTag ? 8 : 0);
}

void MoveSome(std::string_view& from, std::string& out, size_t bytes_max) {
  const size_t bytes = std::min(from.size(), bytes_max - std::min(out.size(), bytes_max));
  out.append(from.substr(0, bytes));
  from.remove_prefix(bytes);
}

// Returns the size of the header until that is complete, then that of the row without any pieces.
size_t BytesWanted(std::string_view row) {
  if (row.size() < kRowHeaderBytes) return kRowHeaderBytes;
  return KeyOffset(row) + size_t{base::GetInteger<uint32_t>(row.data() + 9)} +
         (ComesInPieces(row) ? 0 : ShortSize(row));
}

storage::CheckpointRow RowOf(std::string_view whole) {
  const size_t key_size = base::GetInteger<uint32_t>(whole.data() + 9);
  const int number = IsWide(whole) ? base::GetInteger<uint16_t>(whole.data() + kRowHeaderBytes)
                                   : base::GetInteger<uint8_t>(whole.data() + 8);
  return {.hash = base::GetInteger<uint64_t>(whole.data()),
          .database = storage::DatabaseStoredAs(number),
          .key = whole.substr(KeyOffset(whole), key_size),
          .value = whole.substr(KeyOffset(whole) + key_size),
          .size = ShortSize(whole) == kLongTag
                      ? base::GetInteger<uint64_t>(whole.data() + KeyOffset(whole) - 8)
                      : ShortSize(whole)};
}

}  // namespace

storage::Result<std::optional<storage::CheckpointRow>> SnapshotRowCutter::NextRow() {
  const storage::StoredDictionaries& dictionaries = reader_.info().dictionaries;
  if (next_dictionary_ == dictionaries.size()) return reader_.Next();
  const storage::StoredDictionary& next = dictionaries[next_dictionary_++];
  dictionary_ = next.Encode();
  return storage::CheckpointRow{
      .database = kDictionaryDatabase, .key = next.prefix, .value = dictionary_};
}

storage::Status SnapshotRowCutter::Fill(std::string& out, size_t bytes_max) {
  while (out.size() < bytes_max && !done_) {
    if (key_.empty() && value_.empty()) {
      const auto row = NextRow();
      if (!row) return std::unexpected(row.error());
      done_ = !*row;
      if (done_) break;
      value_ = (*row)->value;
      if ((*row)->offset == 0) {
        const size_t size = (*row)->is_whole() ? value_.size() : (*row)->size;
        AppendHeader(**row, size, out);
        key_ = (*row)->key;
        largest_value_ = std::max(largest_value_, size);
      }
    }
    MoveSome(key_, out, bytes_max);
    MoveSome(value_, out, bytes_max);
  }
  return {};
}

storage::Status SnapshotRowJoiner::Add(std::string_view bytes, const Put& put) {
  while (!bytes.empty()) {
    // Most rows arrive complete and need no copy.
    const size_t wanted = BytesWanted(begun_.empty() ? bytes : begun_);
    if (begun_.empty() && wanted <= bytes.size() && !ComesInPieces(bytes)) {
      if (auto status = put(RowOf(bytes.substr(0, wanted))); !status) return status;
      bytes.remove_prefix(wanted);
      continue;
    }
    const size_t taken = std::min(bytes.size(), wanted - begun_.size());
    begun_.append(bytes.substr(0, taken));
    bytes.remove_prefix(taken);
    if (begun_.size() < kRowHeaderBytes || begun_.size() < BytesWanted(begun_)) continue;
    if (auto status = PutBegun(bytes, put); !status) return status;
  }
  return {};
}

storage::Status SnapshotRowJoiner::PutBegun(std::string_view& bytes, const Put& put) {
  storage::CheckpointRow row = RowOf(begun_);
  if (ComesInPieces(begun_)) {
    if (bytes.empty()) return {};
    row.offset = offset_;
    row.value =
        bytes.substr(0, std::min<uint64_t>(row.size - offset_, storage::kCheckpointPieceBytes));
    bytes.remove_prefix(row.value.size());
    offset_ += row.value.size();
    row.continues = offset_ < row.size;
  }
  storage::Status status = put(row);
  if (row.continues) return status;
  std::string().swap(begun_);
  offset_ = 0;
  return status;
}

}  // namespace server
