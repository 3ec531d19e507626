#include "server/partition/replica/own_copies.h"

#include <utility>

#include "storage/keyspace/value_parser.h"
#include "storage/tier/checkpoint/value_record.h"
#include "storage/tier/keyspace/value_reference.h"

namespace server {

OwnCopies::OwnCopies(std::string_view chunk, SnapshotRowJoiner& rows, storage::Keyspace& keyspace,
                     base::BudgetRef memory)
    : memory_(memory), encoded_memory_(memory, base::MemoryUse::kReplica) {
  (void)rows.Add(chunk, [&](const storage::CheckpointRow& row) {
    if (row.is_whole() && storage::IsReference(row.value)) Add(row, keyspace);
    return storage::Status();
  });
}

void OwnCopies::Add(const storage::CheckpointRow& row, storage::Keyspace& keyspace) {
  if (row.database < 0 || row.database >= storage::kDatabases) return;
  const storage::ItemHead* item = keyspace.database(row.database).Find(keyspace.Hash(row.key));
  if (item == nullptr || (item->is_cold() && item->location().is_lost())) return;
  Copy copy;
  if (!item->is_cold() && encoded_memory_.Grow(item->plain_value_bytes())) {
    storage::EncodeValue(item->resident(), copy.encoded);
  } else if (item->is_placed()) {
    copy.location = item->location();
    copy.file = keyspace.tier().files().at(copy.location.file);
  } else {
    return;
  }
  copies_.emplace(storage::KeyName(row.database, row.key), std::move(copy));
}

// The deadline and the note are the leader's, since a record has neither.
std::optional<std::string> OwnCopies::ValueFor(const storage::CheckpointRow& row,
                                               const Copy& copy) const {
  const std::optional<storage::ValueReference> lost = storage::ValueReference::Decode(row.value);
  if (!lost || lost->lost_record.size() == 0) return std::nullopt;
  const size_t bytes = copy.file ? copy.location.value_bytes() : copy.encoded.size();
  if (!base::MayAllocate(memory_, base::MemoryUse::kReplica, 2 * bytes)) return std::nullopt;
  std::string read;
  const auto append = [&read](std::string_view piece) {
    read += piece;
    return storage::Status();
  };
  if (copy.file && !copy.file->ReadValue(copy.location, append)) return std::nullopt;
  std::string_view payload = copy.file ? read : copy.encoded;
  const std::optional<storage::ValuePrefix> prefix = storage::TakeValuePrefix(payload);
  if (!prefix || !storage::HasRecordLike(lost->lost_record, prefix->type, payload))
    return std::nullopt;
  return std::string(lost->head).append(payload);
}

storage::Status OwnCopies::Put(const storage::CheckpointRow& row,
                               storage::CheckpointWriter& writer) const {
  if (copies_.empty()) return writer.Put(row);
  const auto copy = copies_.find({row.database, std::string(row.key)});
  const auto value = copy == copies_.end() ? std::nullopt : ValueFor(row, copy->second);
  if (!value) return writer.Put(row);
  storage::CheckpointRow piece = row;
  piece.size = value->size();
  for (; piece.offset < piece.size; piece.offset += piece.value.size()) {
    piece.value = std::string_view(*value).substr(piece.offset, storage::kCheckpointPieceBytes);
    piece.continues = piece.offset + piece.value.size() < piece.size;
    if (storage::Status status = writer.Put(piece); !status) return status;
  }
  return {};
}

}  // namespace server
