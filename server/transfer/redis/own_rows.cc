#include "server/transfer/redis/own_rows.h"

#include "base/field_codec.h"
#include "storage/keyspace/key_hash.h"
#include "storage/keyspace/value_codec.h"

namespace server {

storage::Result<std::unique_ptr<OwnRows>> OwnRows::Of(
    std::unique_ptr<storage::CheckpointReader> checkpoint) {
  const uint64_t seed = checkpoint->info().hash_seed;
  const auto value = checkpoint->Find(storage::kLedgerDatabase,
                                      storage::KeyHash(kSlotRecordKey, seed), kSlotRecordKey);
  if (!value) return std::unexpected(value.error());
  const std::optional<std::string>& bytes = *value;
  if (!bytes) return std::make_unique<OwnRows>(std::move(checkpoint), SlotRecord());
  const auto item = storage::DecodeValue(kSlotRecordKey, *bytes, seed);
  if (!item) return std::unexpected(item.error());
  std::optional<SlotRecord> record = base::DecodeFields<SlotRecord>((*item)->string());
  if (!record) {
    return std::unexpected(
        storage::Error{storage::Code::kCorrupt, "a checkpoint's record of slots does not parse"});
  }
  return std::make_unique<OwnRows>(std::move(checkpoint), std::move(*record));
}

storage::Result<std::optional<storage::CheckpointRow>> OwnRows::Next() {
  while (true) {
    storage::Result<std::optional<storage::CheckpointRow>> next = checkpoint_->Next();
    if (!next || foreign_.empty()) return next;
    const std::optional<storage::CheckpointRow>& row = *next;
    if (!row || row->database == storage::kLedgerDatabase || !foreign_.ContainsKey(row->key))
      return next;
  }
}

}  // namespace server
