#include "server/partition/entry_applier.h"

#include <algorithm>
#include <cassert>
#include <optional>

#include "resp/split_args.h"
#include "server/call/command.h"
#include "server/partition/key_prefetcher.h"
#include "server/partition/ledger.h"
#include "storage/disk/failpoint.h"
#include "storage/keyspace/change_count.h"

namespace server {

EntryApplier::EntryApplier(PartitionState& state, const Gates& gates, Digests& digests,
                           PartitionOwner& owner)
    : state_(state),
      gates_(gates),
      digests_(digests),
      owner_(owner),
      environment_{.applying = true, .thresholds = &state.thresholds()} {}

void EntryApplier::Apply(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::kCommands || !entry.payload) return;
  applying_ = true;
  // A new leader applies uncommitted entries. It must not reveal them if it is deposed.
  uncommitted_index_ = entry.index > state_.core().commit() ? entry.index : 0;
  BatchReader reader(*entry.payload);
  int database = 0;
  resp::Parser::Command parsed;
  BatchReader ahead(*entry.payload);
  KeyPrefetcher prefetcher(state_.keyspace());
  for (size_t count = 0;; ++count) {
    if (count % KeyPrefetcher::kKeysMax == 0) {
      for (size_t i = 0; i < KeyPrefetcher::kKeysMax && ahead.Next(database, parsed); ++i)
        prefetcher.Add(database, parsed.args);
      prefetcher.Finish();
    }
    if (!reader.Next(database, parsed)) break;
    if (database == kMarkerDatabase && parsed.args[0] == kPositionMarker) {
      state_.keyspace().set_master_position(parsed.args.back());
      continue;
    }
    if (database == kMarkerDatabase && parsed.args[0] == kLedgerMarker) {
      ApplyLedgerMarker(parsed.args, state_.keyspace());
      continue;
    }
    if (database == kMarkerDatabase) {
      const std::optional<DigestMarker> marker = DigestMarker::Decode(parsed.args);
      assert(marker && "unknown marker in the log");
      digests_.Start(*marker, {.term = entry.term, .index = entry.index});
      continue;
    }
    if (receipts_.Read(parsed.args, entry.index)) continue;
    if (storage::Failpoint("partition.skip_effect")) continue;
    RunEffect(parsed.args, database, reader.now_ms());
  }
  assert(reader.valid() && "an effect in the log does not parse");
  applying_ = false;
  uncommitted_index_ = 0;
}

void EntryApplier::RunEffect(std::span<const std::string_view> effect, int database,
                             int64_t now_ms) {
  const Command* command = CommandOf(effect);
  // Skipping an effect that this version does not know would make the replicas diverge. No leader
  // logs one (Command::needs), but an operator may start this version on a newer one's data.
  if (command == nullptr) [[unlikely]] {
    std::string why = "a newer version wrote this log, and only that version can apply ";
    resp::AppendQuoted(effect[0].substr(0, 64), why);
    owner_.OnEffectFailed(why);
  }
  assert(command != nullptr && command->handler != nullptr && "unknown effect in the log");
  assert(database < storage::kDatabases);
  reply_.clear();
  resp::Writer writer(reply_, 2);
  Call call(effect, writer, environment_,
            {.keyspace = state_.keyspace(), .now_ms = now_ms, .database = database});
  command->handler(call);
  storage::CountChanges(state_.keyspace(), 1);
  if (reply_.starts_with('-')) [[unlikely]]
    owner_.OnEffectFailed(std::string(command->name) + ": " + reply_);
}

CommittedReceipts EntryApplier::TakeReceipts() {
  if (!state_.started() || state_.replica().rebuilding()) return {};
  const raft::Index index = std::min(gates_.commit(), state_.executed());
  return receipts_.Take({.term = state_.TermAt(index).value_or(0), .index = index});
}

}  // namespace server
