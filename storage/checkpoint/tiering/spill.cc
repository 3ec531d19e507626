#include "storage/checkpoint/tiering/spill.h"

#include <algorithm>
#include <memory>

#include "storage/checkpoint/capture.h"
#include "storage/checkpoint/tiering/placing_writer.h"
#include "storage/keyspace/tiering/value_reference.h"
#include "storage/keyspace/value_codec.h"

namespace storage {
namespace {

class DiscardedRows final : public CheckpointWriter {
 public:
  Status Put(const CheckpointRow& /*row*/) override { return {}; }
  Status Delete(int /*database*/, uint64_t /*hash*/, std::string_view /*key*/) override {
    return {};
  }
  Status DeleteDatabase(int /*database*/) override { return {}; }
  uint64_t bytes() const override { return 0; }
  Status Finish(const CheckpointInfo& /*info*/) override { return {}; }
  Status Ingest() override { return {}; }
};

}  // namespace

// It is a checkpoint that is never ingested.
Status SpillValues(Keyspace& keyspace, TieredStore& store, PartitionId partition) {
  constexpr size_t kSliceBytes = 1 << 20;
  keyspace.tier().ReleaseEmptyFiles();
  store.RemoveUnusedFiles();
  const TierPlan plan{.places = true, .files = keyspace.tier().files()};
  const std::unique_ptr<Capture> capture = Capture::Begin(keyspace, /*everything=*/true, &plan);
  PlacingWriter writer(store, partition, std::make_unique<DiscardedRows>(), plan);
  while (!capture->done()) {
    if (Status status = capture->Next(kSliceBytes).WriteTo(writer); !status) return status;
    capture->Apply(writer.TakeRelocations());
  }
  if (Status status = writer.Finish({}); !status) return status;
  capture->Apply(writer.TakeRelocations());
  keyspace.tier().DropAll();
  return {};
}

Status SpillValues(Keyspace& keyspace, const SpilledKeys& keys, TieredStore& store,
                   PartitionId partition) {
  ValueTier& tier = keyspace.tier();
  PlacingWriter writer(store, partition, std::make_unique<DiscardedRows>(), {.places = true});
  std::string value;
  for (const auto& [database, name] : keys) {
    const HashedKey key = keyspace.Hash(name);
    Item* item = keyspace.database(database).LookUp(key).item;
    if (item == nullptr || item->is_placed() || !IsMovable(*item)) continue;
    tier.Unplace(database, *item);  // A running capture must not refer to the new file.
    const Item& marked = keyspace.database(database).Find(key)->resident();
    CheckpointRow row{
        .hash = key.hash, .database = database, .key = name, .value = {}, .continues = true};
    value.assign(1, kMovableMark);
    for (uint64_t cursor = 0; row.continues; value.clear()) {
      cursor = EncodeValuePart(marked, cursor, value);
      row.value = value;
      row.continues = cursor != 0;
      if (Status status = writer.Put(row); !status) return status;
      row.offset += value.size();
    }
  }
  if (Status status = writer.Finish({}); !status) return status;
  for (const Relocation& relocation : writer.TakeRelocations()) {
    tier.AddFile(relocation.file);
    tier.DropSpilled(relocation.database, {relocation.key, relocation.hash}, relocation.to);
  }
  return {};
}

Status SpillLoadedValues(Keyspace& keyspace, TieredStore& store, PartitionId partition) {
  constexpr size_t kKeysMax = 1 << 16;
  size_t count = 1024;  // It grows as the memory is freed.
  for (const int database : keyspace.databases_in_use()) {
    if (database == kLedgerDatabase) continue;
    uint64_t cursor = 0;
    do {
      SpilledKeys keys;
      cursor = keyspace.database(database).Scan(cursor, count, [&](const ItemHead& item) {
        if (!item.is_placed() && IsMovable(item)) keys.emplace(database, item.key());
      });
      if (keys.empty()) continue;
      if (Status status = SpillValues(keyspace, keys, store, partition); !status) return status;
      count = std::min(2 * count, kKeysMax);
    } while (cursor != 0);
  }
  return {};
}

}  // namespace storage
