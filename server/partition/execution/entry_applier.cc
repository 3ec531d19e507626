#include "server/partition/execution/entry_applier.h"

#include <algorithm>
#include <array>
#include <cassert>
#include <optional>
#include <vector>

#include "resp/split_args.h"
#include "server/call/cold_values.h"
#include "server/call/command.h"
#include "server/call/key_positions.h"
#include "server/partition/execution/borrowed_arguments.h"
#include "server/partition/execution/key_prefetcher.h"
#include "server/partition/execution/ledger.h"
#include "server/partition/execution/log_readers.h"
#include "server/partition/execution/split_move.h"
#include "server/partition/execution/stream_record.h"
#include "storage/disk/failpoint.h"
#include "storage/keyspace/change_count.h"
#include "storage/keyspace/tiering/compressor.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {
namespace {

// Parses several effects at a time, so that their keys load while the first ones run.
class EffectsAhead {
 public:
  struct Effect {
    int database;
    std::span<const std::string_view> args;  // Valid until the next call of Next.
  };

  EffectsAhead(EffectBatchReader& reader, storage::Keyspace& keyspace)
      : reader_(reader), prefetcher_(keyspace) {
    args_.reserve(4 * KeyPrefetcher::kKeysMax);
  }

  std::optional<Effect> Next() {
    if (next_ == count_) Refill();
    if (next_ == count_) return std::nullopt;
    const Parsed& parsed = parsed_[next_++];
    return Effect{parsed.database, std::span(args_).subspan(parsed.first, parsed.count)};
  }

 private:
  struct Parsed {
    int database;
    size_t first;  // In args_.
    size_t count;
  };

  void Refill() {
    args_.clear();
    next_ = count_ = 0;
    int database = 0;
    while (count_ < parsed_.size() && reader_.Next(database, command_)) {
      prefetcher_.Add(database, command_.args);
      parsed_[count_++] = {database, args_.size(), command_.args.size()};
      args_.insert(args_.end(), command_.args.begin(), command_.args.end());
    }
    prefetcher_.Finish();
  }

  EffectBatchReader& reader_;
  KeyPrefetcher prefetcher_;
  resp::Parser::Command command_;
  std::vector<std::string_view> args_;  // They view the payload.
  std::array<Parsed, KeyPrefetcher::kKeysMax> parsed_ = {};
  size_t count_ = 0;
  size_t next_ = 0;
};

}  // namespace

EntryApplier::EntryApplier(PartitionState& state, const Gates& gates, const Eviction& eviction,
                           Digests& digests, SlotEditor& slots, Watches& watches,
                           PartitionOwner& owner)
    : state_(state),
      gates_(gates),
      eviction_(eviction),
      digests_(digests),
      slots_(slots),
      watches_(watches),
      owner_(owner),
      replay_eviction_(state, eviction),
      environment_{
          .applying = true, .thresholds = &state.thresholds(), .memory = state.options().memory} {}

EntryApplier::Lack EntryApplier::Apply(const raft::Entry& entry, base::BudgetRef memory,
                                       base::FunctionRef<void()> make_room) {
  if (entry.kind != raft::EntryKind::kCommands || !entry.payload) return {};
  environment_.memory = memory;
  environment_.lacking_bytes = &lack_.bytes;
  environment_.asked_bytes = &asked_bytes_;
  applying_ = true;
  index_ = entry.index;
  if (first_index_ == 0) first_index_ = entry.index;
  // A new leader applies uncommitted entries. It must not reveal them if it is deposed.
  uncommitted_index_ = entry.index > state_.core().commit() ? entry.index : 0;
  EffectBatchReader reader(*entry.payload);
  if (reader.stamp() != 0) state_.clock().Observe(reader.stamp());
  EffectsAhead effects(reader, state_.keyspace());
  const bool is_incomplete = entry.index <= omissions_.last_index();
  EffectPosition at{entry.index, 0};
  std::vector<std::string_view> loans;  // The marker for the next effect.
  std::vector<std::string_view> completed;
  size_t step_end_bytes = state_.keyspace().memory_bytes() + kStepBytes;
  while (const std::optional<EffectsAhead::Effect> effect = effects.Next()) {
    auto [database, args] = *effect;
    ++at.number;
    if (database == kMarkerDatabase && args[0] == kBorrowMarker) {
      loans.assign(args.begin(), args.end());
      continue;
    }
    if (!missing_.empty() && missing_.Omits(database, args, loans)) [[unlikely]] {
      loans.clear();
      continue;
    }
    if (!loans.empty()) [[unlikely]]
      args = completed = CompleteEffect(std::exchange(loans, {}), args, state_.keyspace());
    if (database == kMarkerDatabase && args[0] == kPositionMarker) {
      state_.keyspace().set_master_position(args.back());
      continue;
    }
    if (database == kMarkerDatabase && args[0] == kLedgerMarker) {
      ApplyLedgerMarker(args, state_.keyspace());
      if (args[1] == kStandbyKey) state_.ReadStandbyState();
      continue;
    }
    if (database == kMarkerDatabase && args[0] == kSlotsMarker) {
      ApplySlotEdit(args);
      if (lack_.bytes != 0) break;
      continue;
    }
    if (database == kMarkerDatabase && (args[0] == kReaderMarker || args[0] == kStreamMarker))
      continue;
    if (database == kMarkerDatabase) {
      const std::optional<DigestMarker> marker = DigestMarker::Decode(args);
      assert(marker && "unknown marker in the log");
      if (!is_incomplete && missing_.empty())
        digests_.Start(*marker, {.term = entry.term, .index = entry.index});
      continue;
    }
    if (watches_.ApplyHandover(args, entry.term) || receipts_.Read(args, entry.index)) continue;
    if (storage::Failpoint("partition.skip_effect")) continue;
    if (is_incomplete && omissions_.OmitsEffect(at, database, args)) continue;
    if (state_.keyspace().memory_bytes() > step_end_bytes) [[unlikely]] {
      make_room();
      AskForStep();
      step_end_bytes = state_.keyspace().memory_bytes() + kStepBytes;
    }
    if (lack_.bytes == 0) RunEffect(args, database, reader.now_ms());
    if (lack_.bytes != 0) break;
  }
  assert(reader.valid() && "an effect in the log does not parse");
  // The next entry may need as much again, before another thread has freed what this one deleted.
  if (state_.keyspace().has_garbage() &&
      !base::MayAllocate(memory, base::MemoryUse::kUpkeep, asked_bytes_))
    state_.keyspace().TakeGarbage().reset();
  applying_ = false;
  uncommitted_index_ = 0;
  return std::exchange(lack_, {});
}

void EntryApplier::ApplySlotEdit(std::span<const std::string_view> marker) {
  const storage::Status applied = slots_.Apply(marker, uncommitted_index_);
  if (applied || applied.error().code == storage::Code::kCorrupt) return;
  if (applied.error().code == storage::Code::kNoMemory) {
    lack_.bytes = kStepBytes;
  } else if (IsOnlyCopy()) {
    owner_.OnEffectFailed(applied.error().what, /*lacks_value=*/true);
  }
}

// Many effects may each be too small to ask.
void EntryApplier::AskForStep() {
  asked_bytes_ += kStepBytes;
  if (base::MayAllocate(environment_.memory, base::MemoryUse::kReplica, kStepBytes)) return;
  if (!replay_eviction_.MakeRoom(2 * kStepBytes)) lack_.bytes = kStepBytes;
}

void EntryApplier::RunEffect(std::span<const std::string_view> effect, int database,
                             int64_t now_ms) {
  const Command* command = CommandOf(effect);
  // Skipping an effect that this version does not know would make the replicas diverge. No leader
  // logs one (Command::needs), but an operator may start this version on a newer one's data.
  if (command == nullptr) [[unlikely]] {
    std::string why = "a newer version wrote this log, and only that version can apply ";
    resp::AppendQuoted(effect[0].substr(0, 64), why);
    owner_.OnEffectFailed(why, /*lacks_value=*/false);
  }
  assert(command != nullptr && command->handler != nullptr && "unknown effect in the log");
  assert(database < storage::kDatabases);
  if (state_.has_unlogged_evictions() && replay_eviction_.Omits({*command, effect, database}))
      [[unlikely]]
    return;
  storage::Keyspace& keyspace = state_.keyspace();
  const KeyUse use{*command, effect, database};
  std::optional<uint64_t> failed_loads;
  if (storage::Compressor* compressor = keyspace.compressor()) compressor->KeepUp();
  if (keyspace.has_values_to_load()) [[unlikely]] {
    PrepareLostKeys(use, keyspace);
    const storage::Status loaded =
        LoadValuesOf(use, keyspace, {environment_.memory, base::MemoryUse::kReplica});
    if (!loaded) return OnValueUnreadable(use, now_ms, loaded.error());
    failed_loads = keyspace.tier().failed_loads();
  }
  reply_.clear();
  resp::Writer writer(reply_, 2);
  Call call(effect, writer, environment_,
            {.keyspace = state_.keyspace(), .now_ms = now_ms, .database = database});
  command->handler(call);
  storage::CountChanges(state_.keyspace(), 1);
  if (writer.FailureAt(0).empty()) [[likely]]
    return;
  // The handler has loaded keys that the effect does not name.
  if (failed_loads && *failed_loads != keyspace.tier().failed_loads())
    return LoseResultsOf(use, keyspace);
  if (lack_.bytes == 0)
    return owner_.OnEffectFailed(std::string(command->name) + ": " + reply_, /*lacks_value=*/false);
  if (HasOneKey(*command))
    NoteLargeKey(lack_.keys, database, effect[static_cast<size_t>(command->keys.first)],
                 lack_.bytes);
}

void EntryApplier::OnValueUnreadable(const KeyUse& effect, int64_t now_ms,
                                     const storage::Error& error) {
  if (error.code == storage::Code::kNoMemory) {
    lack_.bytes = kStepBytes;
    return;
  }
  if (!storage::IsDiskFault(error)) return owner_.OnEffectFailed(error.what, /*lacks_value=*/true);
  // The only copy must not give up acknowledged writes while their file may still turn up.
  storage::Keyspace& keyspace = state_.keyspace();
  if (IsOnlyCopy() && HasUnreadableFile(effect, keyspace)) {
    return owner_.OnEffectFailed(
        error.what +
            "; make the file readable, or replace it by an empty one to give up its values",
        /*lacks_value=*/true);
  }
  if (!MovesElement(effect.command) || effect.args[1] == effect.args[2])
    return LoseResultsOf(effect, keyspace);
  // An intact source stays so. Otherwise one bad block would spread to all lists of a queue.
  const auto parts = SplitMove(effect.command, effect.args, /*element=*/"");
  RunEffect(parts[0], effect.database, now_ms);
  if (effect.command.verb() == Verb::kSetMove) return RunEffect(parts[1], effect.database, now_ms);
  keyspace.tier().Lose(effect.database, effect.args[2], /*keeps_deadline=*/true);
}

bool EntryApplier::IsOnlyCopy() const {
  return state_.IsLeader() && state_.core().configuration().voters.size() == 1 &&
         !eviction_.policy().evicts_any();
}

CommittedReceipts EntryApplier::TakeReceipts() {
  if (!state_.started() || state_.replica().rebuilding()) return {};
  const raft::Index index = std::min(gates_.commit(), state_.executed());
  return receipts_.Take({.term = state_.TermAt(index).value_or(0), .index = index});
}

}  // namespace server
