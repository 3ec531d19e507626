#include "server/partition/host/standby_steps.h"

#include <expected>
#include <span>
#include <string_view>
#include <utility>

#include "base/field_codec.h"
#include "resp/split_args.h"
#include "resp/writer.h"
#include "server/call/errors.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/ledger.h"
#include "server/partition/execution/log_readers.h"
#include "storage/keyspace/staged_value.h"
#include "storage/keyspace/tiering/compressor.h"

namespace server {
namespace {

// A command that may block logs its result instead, like one that draws a lease.
bool IsEffect(std::span<const std::string_view> args) {
  const Command* row = args.empty() ? nullptr : CommandOf(args);
  return row != nullptr && row->handler != nullptr && row->Has(kWrite) && !row->Has(kBlocking) &&
         (!row->Has(kInternal) || row->Has(kOwnEffect)) && ArityFits(*row, args.size());
}

std::string QuotedName(std::span<const std::string_view> effect) {
  std::string name;
  resp::AppendQuoted(effect.empty() ? "" : effect[0].substr(0, 64), name);
  return name;
}

class StandbyStepRunner {
 public:
  using Status = std::expected<void, std::string>;

  StandbyStepRunner(Partition& partition, const StandbyStep& step)
      : partition_(partition), step_(step) {}

  const StandbyRecord& record() const { return record_; }

  Status Run(bool has_log) {
    if (partition_.admission().disk_full()) return Refuse(kDiskFullError);
    switch (step_.kind) {
      case StandbyStep::Kind::kRead:
        return {};
      case StandbyStep::Kind::kApply:
        return Apply();
      case StandbyStep::Kind::kDemote:
        return Demote(has_log);
      case StandbyStep::Kind::kPromote:
        return Promote();
    }
    return Refuse(commands::kMalformedRequest);
  }

 private:
  static Status Refuse(std::string_view error) { return std::unexpected(std::string(error)); }

  // Without a log, a restart would forget the record, and the server would take writes.
  Status Demote(bool has_log) {
    const PartitionState& state = partition_.state();
    if (IsStandby(record_.state)) return {};
    if (!has_log) return Refuse("ERR A standby needs appendonly yes");
    if (state.follows_master()) return Refuse("ERR This server follows a master by replicaof");
    if (state.map().partitions() != 1 || state.map().MoveOf(state.id()) != nullptr)
      return Refuse("ERR A standby has one partition: run loomcache-admin partitions 1");
    if (!partition_.state().locked().empty()) return Refuse(kLockedError);
    Set({StandbyState::kHeld, step_.record.serial});
    return {};
  }

  Status Promote() {
    if (!IsStandby(record_.state)) return {};
    if (record_.state == StandbyState::kLoading)
      return Refuse("ERR This standby has only a part of its source's keys");
    Set({StandbyState::kPromoted, step_.record.serial, record_.until, record_.position});
    return {};
  }

  Status Apply() {
    if (!IsStandby(record_.state) || record_.serial != step_.after) return {};
    if (step_.record.state > StandbyState::kGap) return Refuse(commands::kMalformedRequest);
    if (Status status = step_.effects.empty() ? Status() : CheckEffects(); !status) return status;
    if (step_.empties) Empty();
    EffectBatchReader reader(step_.effects);
    resp::Parser::Command effect;
    for (int database = 0; !step_.effects.empty() && reader.Next(database, effect);) {
      if (RunEffect(database, effect.args)) continue;
      Set(Damaged(record_));
      return Refuse("ERR The standby needs a new base, because " + QuotedName(effect.args) +
                    " has failed");
    }
    Set(step_.record);
    return {};
  }

  // Only the source may evict or refuse, so maxmemory does not apply. The process's limit does.
  Status CheckEffects() {
    constexpr size_t kCopies = 3;  // In the keys, the entry and the log.
    EffectBatchReader reader(step_.effects);
    resp::Parser::Command effect;
    for (int database = 0; reader.Next(database, effect);) {
      if (database >= storage::kDatabases || !IsEffect(effect.args))
        return Refuse("ERR This release cannot apply " + QuotedName(effect.args));
    }
    if (!reader.valid()) return Refuse(commands::kMalformedRequest);
    if (step_.effects.size() > partition_.entry().BytesLeft())
      return Refuse(commands::kTooMuchAtOnce);
    base::Reservation room(partition_.options().memory, base::MemoryUse::kUpkeep);
    if (room.GrowOrWait(kCopies * step_.effects.size()) == base::Grant::kYes) return {};
    return Refuse("OOM The standby lacks the memory for its source's data");
  }

  void Empty() {
    constexpr std::string_view kFlush[] = {"flushall"};
    RunEffect(0, kFlush);
    for (const std::string& name : storage::StagedValue::Names(partition_.keyspace())) {
      const std::string_view drop[] = {"staged.drop", name};
      RunEffect(0, drop);
    }
  }

  bool RunEffect(int database, std::span<const std::string_view> args) {
    if (storage::Compressor* compressor = partition_.keyspace().compressor()) compressor->KeepUp();
    return partition_.execution().ApplyEffect(
        {.command = CommandOf(args), .args = args, .database = database, .is_decided = true});
  }

  // To the readers of this log, incomplete keys would look like a state. They get a gap instead.
  void Set(StandbyRecord record) {
    record_ = std::move(record);
    if (IsIncomplete(record_.state) && HasReaders(partition_.keyspace()))
      LogReaders(partition_.state(), partition_.entry()).Set({});
    Ledger(partition_.state(), partition_.entry()).Log(kStandbyKey, base::EncodeFields(record_));
    partition_.state().ReadStandbyState();
  }

  Partition& partition_;
  const StandbyStep& step_;
  StandbyRecord record_ = StandbyRecordOf(partition_.keyspace());
};

}  // namespace

// Each reply waits for a new entry, so that a deposed leader cannot give it.
Gate RunStandbyStep(Partition& partition, const StandbyStep& step, bool has_log,
                    std::string& reply) {
  resp::Writer writer(reply, 2);
  writer.NeverOverflow();
  StandbyStepRunner runner(partition, step);
  if (const StandbyStepRunner::Status status = runner.Run(has_log); !status) {
    writer.Error(status.error());
    return {};
  }
  Ledger(partition.state(), partition.entry()).LogNothing();
  // The open entry will get a higher stamp, and all earlier ones have a lower.
  const base::Stamp stamp = partition.state().clock().Next(partition.state().wall_ms());
  const raft::Index index = partition.entry().last_write();
  writer.Bulk(base::EncodeFields(StandbyReply{runner.record(), stamp, index}));
  return {.index = index};
}

}  // namespace server
