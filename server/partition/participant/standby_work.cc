#include "server/partition/participant/standby_work.h"

#include <optional>
#include <span>
#include <vector>

#include "base/field_codec.h"
#include "resp/split_args.h"
#include "server/call/errors.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"
#include "server/call/staged_names.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/ledger.h"
#include "server/partition/execution/log_readers.h"
#include "storage/keyspace/staged_value.h"
#include "storage/keyspace/tiering/compressor.h"

namespace server {
namespace {

bool RunSourceEffect(Partition& partition, int database, std::span<const std::string_view> args) {
  if (storage::Compressor* compressor = partition.keyspace().compressor()) compressor->KeepUp();
  return partition.execution().ApplyEffect(
      {.command = CommandOf(args), .args = args, .database = database, .is_decided = true});
}

void EmptyStandby(Partition& partition) {
  constexpr std::string_view kFlush[] = {"flushall"};
  RunSourceEffect(partition, 0, kFlush);
  for (const std::string& name : storage::StagedValue::Names(partition.keyspace())) {
    const std::string_view drop[] = {"staged.drop", name};
    if (commands::IsStagedBySource(name)) RunSourceEffect(partition, 0, drop);
  }
}

// To the readers of this log, incomplete keys would look like a state. They get a gap instead.
void SetStandbyRecord(Partition& partition, const StandbyRecord& record) {
  if (IsIncomplete(record.state) && HasReaders(partition.keyspace()))
    LogReaders(partition.state(), partition.entry()).Set({});
  Ledger(partition.state(), partition.entry()).Log(kStandbyKey, base::EncodeFields(record));
  partition.state().ReadStandbyState();
}

}  // namespace

// Without a log, a restart would forget the record, and the server would take writes.
StandbyFacts StandbyFactsOf(const PartitionState& state) {
  StandbyFacts facts{StandbyRecordOf(state.keyspace())};
  if (state.is_standby()) return facts;
  if (state.follows_master()) facts.obstacle = "ERR This server follows a master by replicaof";
  if (!state.has_log()) facts.obstacle = "ERR A standby needs appendonly yes";
  return facts;
}

bool IsStandbyWork(const Work& work) {
  return work.commands.size() == 1 && work.commands[0].args[0] == commands::kStandbyWork.name;
}

std::string RefusalOfStandbyWork(Partition& partition, const Work& work) {
  constexpr size_t kCopies = 3;  // In the ledger or the keys, the entry, and the log.
  if (partition.admission().disk_full()) return std::string(kDiskFullError);
  // REPLICAOF waits for no lock.
  const auto own = base::DecodeFields<StandbyWork>(work.commands[0].args[1]);
  if (own && own->record.state == StandbyState::kHeld)
    return StandbyFactsOf(partition.state()).obstacle;
  if (work.effects.empty()) return {};
  base::Reservation room(partition.options().memory, base::MemoryUse::kUpkeep);
  if (room.GrowOrWait(kCopies * work.bytes()) == base::Grant::kYes) return {};
  return "OOM The standby lacks the memory for its source's data";
}

std::string RunStandbyWork(Partition& partition, const Work& work) {
  const std::optional<StandbyWork> own = base::DecodeFields<StandbyWork>(work.commands[0].args[1]);
  if (!own) return commands::ErrorReply(commands::kMalformedRequest);
  StandbyRecord record = StandbyRecordOf(partition.keyspace());
  if (own->changes && own->after == record.serial) {
    if (own->empties) EmptyStandby(partition);
    std::vector<std::string_view> args;
    for (const StoredCommand& effect : work.effects) {
      args.assign(effect.args.begin(), effect.args.end());
      if (RunSourceEffect(partition, effect.database, args)) continue;
      SetStandbyRecord(partition, Damaged(record));
      std::string error = "ERR The standby needs a new base, because ";
      resp::AppendQuoted(args[0], error);
      return commands::ErrorReply(error + " has failed");
    }
    record = own->record;
    SetStandbyRecord(partition, record);
  }
  Ledger(partition.state(), partition.entry()).LogNothing();
  // The open entry will get a higher stamp, and all earlier ones have a lower.
  const base::Stamp stamp = partition.state().clock().Next(partition.state().wall_ms());
  return "+" + base::EncodeFields(StandbyReply{record, stamp, {partition.entry().last_write()}});
}

}  // namespace server
