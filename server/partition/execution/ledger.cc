#include "server/partition/execution/ledger.h"

#include <cassert>
#include <utility>

#include "base/field_codec.h"
#include "server/partition/execution/log_readers.h"
#include "server/partition/execution/stream_record.h"
#include "storage/keyspace/staged_value.h"

namespace server {
namespace {

template <typename T>
T DecodeStored(std::string_view bytes) {
  std::optional<T> value = base::DecodeFields<T>(bytes);
  assert(value && "a record in the ledger does not parse");  // It has passed the checksums.
  return std::move(*value);
}

// decider_epoch and awaited follow the fields, as far as they are set.
std::string EncodeRecord(const LedgerRecord& record) {
  std::string bytes = base::EncodeFields(record);
  if (record.decider_epoch != 0 || !record.awaited.empty())
    base::PutFields(record.decider_epoch, bytes);
  if (!record.awaited.empty()) base::PutFields(record.awaited, bytes);
  return bytes;
}

}  // namespace

LedgerRecord DecodeLedgerRecord(std::string_view bytes) {
  base::Reader in(bytes);
  LedgerRecord record;
  base::TakeFields(in, record);
  if (!in.AtEnd()) base::TakeFields(in, record.decider_epoch);
  if (!in.AtEnd()) base::TakeFields(in, record.awaited);
  assert(in.AtEnd() && "a record in the ledger does not parse");
  return record;
}

std::string_view LedgerBytesOf(std::string_view key, const storage::Keyspace& keyspace) {
  const storage::Item* item =
      keyspace.database(storage::kLedgerDatabase).FindLoaded(keyspace.Hash(key));
  return item == nullptr ? std::string_view() : item->string();
}

bool IsKeyOfTransaction(std::string_view key) {
  return key != kSlotRecordKey && key != kSlotPiecesKey && key != kReadersKey &&
         key != kStandbyKey && key != kStreamsKey && !storage::StagedValue::OwnsKey(key);
}

std::optional<LedgerRecord> Ledger::Find(const TransactionId& id) const {
  const std::string_view bytes = LedgerBytesOf(base::EncodeFields(id), state_.keyspace());
  if (bytes.empty()) return std::nullopt;
  return DecodeLedgerRecord(bytes);
}

void Ledger::ForEach(base::FunctionRef<void(const TransactionId&, LedgerRecord)> visit) const {
  const storage::Database& records = state_.keyspace().database(storage::kLedgerDatabase);
  records.Scan(0, SIZE_MAX, [&](const storage::ItemHead& item) {
    if (!IsKeyOfTransaction(item.key())) return;
    visit(DecodeStored<TransactionId>(item.key()), DecodeLedgerRecord(item.loaded().string()));
  });
}

void Ledger::Put(const TransactionId& id, const LedgerRecord& record) {
  Log(base::EncodeFields(id), EncodeRecord(record));
}

void Ledger::Erase(const TransactionId& id) { Log(base::EncodeFields(id), ""); }

void Ledger::Log(std::string_view key, std::string_view record) {
  const std::string_view marker[] = {kLedgerMarker, key, record};
  entry_.Add(kMarkerDatabase, marker);
  ApplyLedgerMarker(marker, state_.keyspace());
}

void ApplyLedgerMarker(std::span<const std::string_view> marker, storage::Keyspace& keyspace) {
  assert(marker.size() == 3);
  storage::Database& records = keyspace.database(storage::kLedgerDatabase);
  if (marker[2].empty()) {
    records.Delete(keyspace.Hash(marker[1]));
  } else {
    records.PutString(keyspace.Hash(marker[1]), marker[2]);
  }
}

}  // namespace server
