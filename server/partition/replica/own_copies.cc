#include "server/partition/replica/own_copies.h"

#include <optional>
#include <utility>

#include "storage/checkpoint/tiering/spill.h"
#include "storage/keyspace/tiering/value_reference.h"
#include "storage/keyspace/value_parser.h"

namespace server {
namespace {

bool AreRecordsEqual(const storage::Location& own, const storage::Location& lost) {
  return lost.size() != 0 && own.size() == lost.size() && own.checksum == lost.checksum;
}

}  // namespace

void OwnCopies::Find(std::string_view chunk, SnapshotRowJoiner& rows, storage::Keyspace& keyspace,
                     storage::TieredStore& store, storage::PartitionId partition) {
  std::map<storage::KeyName, std::string> lost_rows;
  storage::SpilledKeys unwritten;
  status_ = rows.Add(chunk, [&](const storage::CheckpointRow& row) {
    if (!row.is_whole() || !storage::IsReference(row.value) || row.database < 0 ||
        row.database >= storage::kDatabases)
      return storage::Status();
    const storage::ItemHead* item = keyspace.database(row.database).Find(keyspace.Hash(row.key));
    if (item == nullptr) return storage::Status();
    lost_rows.emplace(storage::KeyName(row.database, row.key), row.value);
    if (!item->is_placed() && storage::IsMovable(*item)) unwritten.emplace(row.database, row.key);
    return storage::Status();
  });
  if (!unwritten.empty() && keyspace.has_undo_log())
    status_ = std::unexpected(storage::Error{storage::Code::kIo, "a change may still be undone"});
  if (status_ && !unwritten.empty())
    status_ = storage::SpillValues(keyspace, unwritten, store, partition);
  for (const auto& [key, row] : lost_rows) Add(key, row, keyspace);
}

void OwnCopies::Add(const storage::KeyName& key, std::string_view lost_row,
                    storage::Keyspace& keyspace) {
  const std::optional<storage::ValueReference> lost = storage::ValueReference::Decode(lost_row);
  if (!lost) return;
  const storage::ItemHead& item = *keyspace.database(key.first).Find(keyspace.Hash(key.second));
  Copy copy{.head = std::string(lost->head), .location = item.location()};
  if (copy.location.is_lost()) return;
  if (item.is_placed()) {
    copy.file = keyspace.tier().files().at(copy.location.file);
  } else if (item.plain_value_bytes() <= storage::kResidentValueBytes) {
    // An equal value may take more memory on the leader.
    std::string encoded;
    storage::EncodeValue(item.resident(), encoded);
    std::string_view payload = encoded;
    const std::optional<storage::ValuePrefix> prefix = storage::TakeValuePrefix(payload);
    if (!prefix) return;
    copy.small_payload = payload;
    copy.location =
        storage::PackValue(static_cast<char>(prefix->type), copy.small_payload, encoded);
  }
  if (AreRecordsEqual(copy.location, lost->lost_record)) copies_.emplace(key, std::move(copy));
}

storage::Status OwnCopies::Put(const storage::CheckpointRow& row,
                               storage::CheckpointWriter& writer) const {
  if (!status_) return status_;
  if (copies_.empty() || !row.is_whole()) return writer.Put(row);
  const auto found = copies_.find({row.database, std::string(row.key)});
  if (found == copies_.end()) return writer.Put(row);
  const Copy& copy = found->second;
  if (copy.file) return PutFromFile(row, copy, writer);
  const std::string value = copy.head + copy.small_payload;
  storage::CheckpointRow whole = row;
  whole.value = value;
  whole.size = value.size();
  return writer.Put(whole);
}

// The record is read twice, because a row that has begun cannot be taken back.
storage::Status OwnCopies::PutFromFile(const storage::CheckpointRow& row, const Copy& copy,
                                       storage::CheckpointWriter& writer) {
  storage::CheckpointRow piece = row;
  piece.size = copy.head.size() - 1;  // The head and the record both have the type.
  storage::Status checked = copy.file->ReadValue(copy.location, [&](std::string_view part) {
    piece.size += part.size();
    return storage::Status();
  });
  if (!checked) {
    const bool is_damaged = checked.error().code == storage::Code::kCorrupt;
    const bool lasts = copy.location.is_cold && (is_damaged || copy.location.is_unreadable);
    return lasts && storage::IsDiskFault(checked.error()) ? writer.Put(row) : checked;
  }
  return copy.file->ReadValue(copy.location, [&](std::string_view part) {
    std::string first;
    if (piece.offset == 0) part = first.append(copy.head).append(part.substr(1));
    for (; !part.empty(); part.remove_prefix(piece.value.size())) {
      piece.value = part.substr(0, storage::kCheckpointPieceBytes);
      piece.continues = piece.offset + piece.value.size() < piece.size;
      if (storage::Status status = writer.Put(piece); !status) return status;
      piece.offset += piece.value.size();
    }
    return storage::Status();
  });
}

}  // namespace server
