#include <cassert>
#include <string>
#include <utility>

#include "storage/checkpoint/capture.h"
#include "storage/checkpoint/compressed_rows.h"
#include "storage/keyspace/key_hash.h"
#include "storage/keyspace/tiering/compressor.h"
#include "storage/keyspace/tiering/value_reference.h"
#include "storage/keyspace/tiering/value_tier.h"
#include "storage/keyspace/value_builder.h"
#include "storage/keyspace/value_codec.h"

namespace storage {
namespace {

Status Corrupt(const char* what) {
  return std::unexpected(
      Error{.code = Code::kCorrupt, .what = std::string("checkpoint row: ") + what});
}

}  // namespace

Loader::Loader(Keyspace& keyspace, std::span<const StoredDictionary> dictionaries)
    : keyspace_(keyspace), expander_(std::make_unique<RowExpander>(dictionaries)) {
  assert(keyspace.size() == 0);
  keyspace.tier().set_stored_dictionary_bytes(BytesOf(dictionaries));
  if (keyspace.compressor() == nullptr) return;
  for (const StoredDictionary& each : dictionaries)
    adopted_[each.id] = keyspace.compressor()->Adopt(each);
}

Loader::~Loader() = default;

size_t Loader::unfinished_bytes() const { return builder_ ? builder_->memory_bytes() : 0; }
void Loader::DropUnfinished() { builder_.reset(); }

// Rows come from disk and are untrusted. The order check also rules out duplicate keys.
Status Loader::Add(const CheckpointRow& row) {
  if (builder_ || row.offset != 0) return AddPiece(row);
  if (row.database < 0 || row.database >= kStoredDatabases) return Corrupt("no such database");
  if (row.hash != KeyHash(row.key, keyspace_.hash_seed())) return Corrupt("hash is another");
  if (!IsAfterLast(row)) return Corrupt("out of order");
  if (row.continues) {
    builder_ = std::make_unique<ValueBuilder>(keyspace_.hash_seed(), row.size);
    next_offset_ = 0;
  } else {
    Result<ItemPtr> item = IsCompressedRow(row)
                               ? DecodeCompressed(row)
                               : DecodeRow(row.key, row.value, keyspace_.hash_seed());
    if (!item) return std::unexpected(item.error());
    if ((*item)->is_cold() && !(*item)->location().is_lost() &&
        !keyspace_.tier().files().contains((*item)->location().file))
      return Corrupt("its value file is not listed");
    keyspace_.database(row.database).AddLoaded(row.hash, item->release());
  }
  last_database_ = row.database;
  last_hash_ = row.hash;
  last_key_.assign(row.key);
  return row.continues ? AddPiece(row) : Status();
}

// It decodes the value once, because later loads assert that they succeed.
Result<ItemPtr> Loader::DecodeCompressed(const CheckpointRow& row) {
  const Result<RowExpander::Expanded> expanded = expander_->Expand(row.value);
  if (!expanded) return std::unexpected(expanded.error());
  Result<ItemPtr> item = DecodeValue(row.key, expanded->plain, keyspace_.hash_seed());
  const auto found = adopted_.find(expanded->dictionary_id);
  if (!item || found == adopted_.end() || row.database == kLedgerDatabase) return item;
  const DictionaryPtr dictionary = found->second.lock();
  if (!dictionary || !keyspace_.compressor()->WouldUse(*dictionary, **item)) return item;
  CompressedPtr value =
      dictionary->NewValue(expanded->frame, expanded->encoded_bytes, PlainBytesOf(**item));
  return ItemPtr(ItemFactory::WithCompressed(item->release(), std::move(value)));
}

Status Loader::AddPiece(const CheckpointRow& row) {
  if (!builder_ || row.offset != next_offset_ || row.database != last_database_ ||
      row.key != last_key_)
    return Corrupt("a piece is missing");
  next_offset_ += row.value.size();
  if (Status status = builder_->Add(row.value); !status || row.continues) return status;
  Result<ItemPtr> item = builder_->Finish(row.key);
  builder_.reset();
  if (!item) return std::unexpected(item.error());
  keyspace_.database(row.database).AddLoaded(last_hash_, item->release());
  return {};
}

bool Loader::IsAfterLast(const CheckpointRow& row) const {
  if (row.database != last_database_)
    return StoredNumberOf(row.database) > StoredNumberOf(last_database_);
  if (row.hash != last_hash_) return row.hash > last_hash_;
  return row.key > last_key_;
}

}  // namespace storage
