#include "server/partition/host/slot_moves/slot_receiver.h"

#include <utility>

#include "base/field_codec.h"
#include "server/partition/execution/ledger.h"
#include "storage/disk/failpoint.h"
#include "storage/keyspace/staged_value.h"

namespace server {
namespace {

using ChunkStatus = SlotChunkReply::Status;

// The keys of an earlier attempt or move are deleted first.
ChunkStatus BeginAttempt(Partition& partition, const SlotChunk& chunk,
                         const discovery::SlotMove& move) {
  SlotRecord record = partition.state().slot_record();
  if (record.attempt == chunk.attempt && record.arriving == move.epoch) return ChunkStatus::kStored;
  if (record.attempt != chunk.attempt && record.attempt != chunk.replaces)
    return ChunkStatus::kStartAgain;
  const bool is_clean = record.foreign.empty();
  if (!is_clean && record.attempt == chunk.attempt) return ChunkStatus::kNotYet;
  record = {
      .epoch = record.epoch,
      .foreign = is_clean ? partition.state().map().ArrivingKeys(move).ToString() : record.foreign,
      .arriving = is_clean ? move.epoch : 0,
      .attempt = chunk.attempt};
  partition.slots().Log({SlotEdit::Kind::kRecord, std::move(record)});
  return is_clean ? ChunkStatus::kStored : ChunkStatus::kNotYet;
}

bool ReplicasCanHold(Partition& partition, const SlotChunk& chunk) {
  uint64_t bytes = 0;
  for (const KeyChange& change : chunk.changes) {
    if (change.kind != KeyChange::Kind::kDelete) bytes += change.bytes();
  }
  // Without staging, a value is decoded beside its pieces.
  storage::Keyspace& keyspace = partition.keyspace();
  if (const auto* pieces =
          keyspace.database(storage::kLedgerDatabase).FindLoaded(keyspace.Hash(kSlotPiecesKey)))
    bytes += pieces->string().size();
  // This copy is brief, so it does not count as data.
  const uint64_t record_bytes = storage::StagedValue(keyspace, kSlotStagedName).BytesToEndRecord();
  const uint64_t room =
      partition.services().RoomOnReplicas(partition.id(), keyspace.charged_bytes());
  return bytes <= room && base::MayAllocate(partition.options().memory, base::MemoryUse::kUpkeep,
                                            bytes + record_bytes);
}

// A target without slots takes no part in a flush. With many keys, starting again is cheaper,
// and it returns false.
bool DeleteArrivedKeys(Partition& partition, int index) {
  constexpr size_t kKeysMax = 32'768;
  constexpr size_t kNameBytesMax = 2 << 20;
  const storage::Database& database = partition.keyspace().database(index);
  if (database.size() > kKeysMax) return false;
  SlotEdit edit;
  size_t bytes = 0;
  database.Scan(0, SIZE_MAX, [&](const storage::ItemHead& item) {
    if (bytes > kNameBytesMax || !partition.keyspace().IsForeign(item.key())) return;
    bytes += item.key().size();
    edit.changes.push_back({.database = index, .key = std::string(item.key())});
  });
  return bytes <= kNameBytesMax && (edit.changes.empty() || partition.slots().Log(edit));
}

// Removes kFlushed from the chunk, and those databases from the tallies that the target expects.
bool TakeFlushes(Partition& partition, SlotChunk& chunk, std::vector<ForeignTally>& expected) {
  bool has_deleted = true;
  std::erase_if(chunk.changes, [&](const KeyChange& change) {
    if (change.kind != KeyChange::Kind::kFlushed || change.database < 0 ||
        change.database >= storage::kDatabases)
      return false;
    has_deleted = has_deleted && DeleteArrivedKeys(partition, change.database);
    std::erase_if(expected,
                  [&](const ForeignTally& each) { return each.database == change.database; });
    return true;
  });
  return has_deleted;
}

// A target without slots has taken no part in the steps of a standby. None runs while the source is
// locked.
void AdoptStandbyRecord(Partition& partition, std::string_view record) {
  PartitionState& state = partition.state();
  if (!state.map().SlotsOf(state.id()).empty() ||
      LedgerBytesOf(kStandbyKey, state.keyspace()) == record)
    return;
  Ledger(state, partition.entry()).Log(kStandbyKey, record);
  state.ReadStandbyState();
}

ChunkStatus Store(Partition& partition, SlotChunk chunk, OnUnreadable on_unreadable) {
  const discovery::SlotMove* move = partition.state().map().MoveOf(partition.id());
  if (move == nullptr || move->epoch != chunk.move || move->to != partition.id())
    return ChunkStatus::kNotYet;
  // The source may have run its part of a FLUSHALL or SWAPDB that is still to come here.
  if (partition.locked().CoversAll()) return ChunkStatus::kNotYet;
  if (partition.admission().disk_full()) return ChunkStatus::kNotYet;
  if (chunk.number == 0) return BeginAttempt(partition, chunk, *move);

  SlotRecord record = partition.state().slot_record();
  if (record.attempt != chunk.attempt || record.arriving != chunk.move ||
      chunk.number > record.chunks + 1)
    return ChunkStatus::kStartAgain;
  // A late copy of an older chunk says nothing about the keys that have arrived since.
  if (chunk.number >= record.chunks && !TakeFlushes(partition, chunk, record.tallies))
    return ChunkStatus::kStartAgain;
  if (record.tallies != ForeignTalliesOf(partition.keyspace())) return ChunkStatus::kStartAgain;
  if (chunk.number <= record.chunks) {
    if (record.tallies != partition.state().slot_record().tallies)
      partition.slots().Log({SlotEdit::Kind::kRecord, record});
    return ChunkStatus::kStored;
  }
  if (!ReplicasCanHold(partition, chunk)) return ChunkStatus::kNoRoom;
  const SlotEdit edit{.changes = std::move(chunk.changes)};
  const storage::Status loaded = partition.slots().LoadValues(edit);
  if (!loaded) on_unreadable(loaded.error());
  // Even without changes, this ends the watches of an earlier last chunk on every replica.
  if (!loaded || !partition.slots().Log(edit)) record.arriving = 0;
  if (chunk.is_last) {
    partition.watches().Adopt(record.foreign_keys(), chunk.watches);
    AdoptStandbyRecord(partition, chunk.standby);
  }
  LogReaders(partition.state(), partition.entry()).Adopt(chunk.readers);
  record.chunks = chunk.number;
  record.complete = chunk.is_last;
  record.tallies = ForeignTalliesOf(partition.keyspace());
  partition.slots().Log({SlotEdit::Kind::kRecord, record});
  (void)storage::Failpoint(chunk.is_last ? "slots.received_all" : "slots.received");
  return record.arriving != 0 ? ChunkStatus::kStored : ChunkStatus::kStartAgain;
}

}  // namespace

Gate ReceiveChunk(Partition& partition, SlotChunk chunk, std::string& reply,
                  OnUnreadable on_unreadable) {
  const ChunkStatus status = Store(partition, std::move(chunk), on_unreadable);
  const SlotRecord& record = partition.state().slot_record();
  reply = "+";
  base::PutFields(SlotChunkReply{status, record.attempt, record.tallies}, reply);
  return {.index = partition.entry().last_write()};
}

}  // namespace server
