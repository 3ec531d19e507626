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
#include "storage/keyspace/value_parser.h"

namespace storage {
namespace {

Status Corrupt(const char* what) {
  return std::unexpected(
      Error{.code = Code::kCorrupt, .what = std::string("checkpoint row: ") + what});
}

// Returns null if the dictionary is not for such values.
ItemPtr NewCompressedItem(std::string_view key, CompressedRow row, Dictionary& dictionary) {
  const ValuePrefix prefix = *TakeValuePrefix(row.head);
  if (prefix.type == Type::kStream || key.size() > UINT32_MAX ||
      (prefix.type == Type::kFamily) != (dictionary.family() != nullptr))
    return nullptr;
  Item* item =
      prefix.type == Type::kString
          ? ItemFactory::NewString(key, "", prefix.expire_at_ms)
          : ItemFactory::WithExpiry(ItemFactory::NewCollection(key, prefix.type, /*hash_seed=*/0),
                                    prefix.expire_at_ms);
  if (!prefix.note.empty()) item = ItemFactory::WithNote(item, prefix.note);
  return ItemPtr(ItemFactory::WithCompressed(
      item, dictionary.NewValue(row.frame, row.encoded_bytes, row.plain_bytes)));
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

Result<ItemPtr> Loader::DecodeCompressed(const CheckpointRow& row) {
  const std::optional<CompressedRow> parts = CompressedRow::Decode(row.value);
  const auto found = parts ? adopted_.find(parts->dictionary_id) : adopted_.end();
  const DictionaryPtr dictionary = found != adopted_.end() ? found->second.lock() : nullptr;
  if (dictionary && row.database != kLedgerDatabase) {
    ItemPtr item = NewCompressedItem(row.key, *parts, *dictionary);
    if (item && keyspace_.compressor()->WouldUse(*dictionary, *item)) return item;
  }
  const Result<std::string_view> plain = expander_->Expand(row.value);
  if (!plain) return std::unexpected(plain.error());
  return DecodeValue(row.key, *plain, keyspace_.hash_seed());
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
