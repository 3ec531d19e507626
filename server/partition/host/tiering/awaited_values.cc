#include "server/partition/host/tiering/awaited_values.h"

#include <algorithm>
#include <iterator>
#include <unordered_set>
#include <utility>

#include "resp/memory_errors.h"
#include "server/call/cold_values.h"
#include "server/call/key_positions.h"
#include "server/call/peer_commands.h"
#include "server/partition/execution/partition_call.h"
#include "server/partition/execution/request_copies.h"
#include "storage/keyspace/tiering/compressor.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {
namespace {

constexpr size_t kFetchedBytesMax = 4 << 20;  // For each partition.
constexpr size_t kUnaskedBytesMax = 2 << 20;
// A script that finds one cold key after another starts over for each. Soon, blocking is cheaper.
constexpr uint64_t kWastedUsMax = 32'000;

bool MayFindKeys(const Command& command, std::span<const std::string_view> args) {
  return IsScript(command) || command.verb() == Verb::kQueryStep ||
         (command.Has(kKeyPatterns) && UsesUnnamedKeys(command, args));
}

bool IsFinishStep(const Deferred& command) {
  const PartitionCall* call = command.call ? command.call.get() : command.local_call.get();
  if (call == nullptr || !commands::IsTransactionStep(*command.command)) return false;
  const std::optional<StepRequest> step = StepRequestOf(*call);
  return step && step->kind == StepRequest::Kind::kFinish;
}

}  // namespace

bool AwaitedValues::MayAwait(KeyUse use) const {
  use.expiry_ms = ExpiryMs(partition_.state());
  return MayFindKeys(use.command, use.args) || HasColdValue(partition_.keyspace(), use);
}

bool AwaitedValues::AreAtHand(Deferred& command, bool is_first) {
  storage::Keyspace& keyspace = partition_.keyspace();
  ColdValues& cold = command.cold;
  if (!HasRoom(command)) return false;
  if (cold.is_refused || !keyspace.has_cold_values() || !partition_.started()) return true;
  if (status_.lost() || !cold.have_arrived()) return false;
  cold.arriving.reset();
  storage::ValueTier& tier = keyspace.tier();
  std::vector<const storage::ItemHead*> missing;
  size_t bytes = 0;
  std::vector<storage::ValueHandle> suspects;
  ForEachOf(command, [&](int, const storage::ItemHead& item) {
    if (!tier.IsAtHand(item)) {
      missing.push_back(&item);
      bytes += item.location().value_bytes();
    } else if (storage::ValueHandle suspect = tier.SuspectIfFailed(item)) {
      suspects.push_back(std::move(suspect));
    }
  });
  if (!suspects.empty()) {
    cold.handles = std::move(suspects);  // Intact values would count against kFetchedBytesMax.
    return false;
  }
  // New commands leave half of the room, or the postponed ones would have to fetch one by one.
  const size_t room = cold.is_postponed ? kFetchedBytesMax : kFetchedBytesMax / 2;
  cold.is_postponed = !missing.empty() && !is_first && tier.fetched_bytes() + bytes > room;
  if (cold.is_postponed) return false;
  if (bytes > kUnaskedBytesMax && !ReserveReads(command, bytes)) return cold.wanted_bytes == 0;
  for (const storage::ItemHead* item : missing)
    cold.handles.push_back(tier.Fetch(*item, storage::Urgency::kCommand));
  return cold.have_arrived();
}

bool AwaitedValues::HasRoom(Deferred& command) {
  ColdValues& cold = command.cold;
  if (cold.wanted_bytes == 0) return true;
  // The call stays until it has run, and so does the frame that has brought it from another node.
  const size_t copies = command.caller.remote ? 2 : 1;
  const size_t own_bytes = command.bytes <= base::kUnreservedBytes ? 0 : copies * command.bytes;
  const base::Grant grant =
      partition_.options().memory.AwaitRoom(base::MemoryUse::kWork, cold.wanted_bytes, own_bytes);
  if (grant == base::Grant::kLater) return false;
  if (grant == base::Grant::kNever && own_bytes != 0)
    cold.last_deadline_ms = partition_.state().slow_ms();
  cold.wanted_bytes = 0;  // After kNever, the next run shows whether the present room is enough.
  return true;
}

// Otherwise the command waits for room, is refused, or runs without fetching.
bool AwaitedValues::ReserveReads(Deferred& command, size_t bytes) {
  const base::BudgetRef budget = partition_.options().memory;
  ColdValues& cold = command.cold;
  base::Reservation reads(budget, base::MemoryUse::kWork);
  // Decided work cannot be refused, so its reads must leave the room that their values wait for.
  if (reads.Grow(IsFinishStep(command) ? 2 * bytes : bytes)) {
    reads.ShrinkTo(bytes);
    cold.arriving = std::make_shared<base::Reservation>(std::move(reads));
    return true;
  }
  // A step may hold locks, and the very memory that it would wait for. It reads as it runs.
  if (commands::IsTransactionStep(*command.command)) return false;
  cold.wanted_bytes = budget.PlanRetry({.needed_bytes = bytes});
  // A script may not use all keys that it declares.
  cold.is_refused = cold.wanted_bytes == 0 && !IsScript(*command.command);
  return false;
}

void AwaitedValues::ForEachOf(const Deferred& command, Visit visit) {
  const PartitionCall* call = command.call ? command.call.get() : command.local_call.get();
  if (call == nullptr) return;
  if (commands::IsTransactionStep(*command.command)) {
    if (const std::optional<StepRequest> step = StepRequestOf(*call)) ForEachOf(*step, visit);
    return;
  }
  const int64_t expiry_ms = ExpiryMs(partition_.state());
  for (const PartitionCall::Step& step : call->steps) {
    if (step.command == nullptr || step.command == &commands::kWatchKey) continue;
    ForEachColdValue(partition_.keyspace(),
                     {*step.command, step.views(), step.database, nullptr, expiry_ms},
                     [&](storage::ItemHead& item) { visit(step.database, item); });
  }
}

void AwaitedValues::ForEachOf(const StepRequest& step, Visit visit) {
  storage::Keyspace& keyspace = partition_.keyspace();
  const auto of_key = [&](int database, std::string_view key) {
    storage::ItemHead* item = keyspace.database(database).Find(keyspace.Hash(key));
    if (item != nullptr && item->needs_load()) visit(database, *item);
  };
  const auto of_commands = [&](std::span<const StoredCommand> commands) {
    for (const StoredCommand& each : commands) {
      const std::vector<std::string_view> all = each.views();
      std::span<const std::string_view> args = all;
      const Command* row = each.row();
      if (row == &commands::kReplySize) row = CommandOf(args = args.subspan(1));
      if (row == nullptr || row == &commands::kAwaitedKeys || !ArityFits(*row, args.size()))
        continue;
      ForEachValueToLoad(keyspace, {*row, args, each.database},
                         [&](storage::ItemHead& item) { visit(each.database, item); });
    }
  };
  of_commands(step.lock.probes);
  for (const WantedCopy& copy : step.lock.copies) {
    storage::ItemHead* item = keyspace.database(copy.database).Find(keyspace.Hash(copy.key));
    if (item == nullptr || !item->needs_load()) continue;
    // A long string stays here, and the script may only delete it.
    const bool stays = !copy.whole && item->type() == storage::Type::kString &&
                       item->value_size() > step.lock.small_bytes_max;
    if (!stays) visit(copy.database, *item);
  }
  for (const ValuePiece& piece : step.lock.pieces) of_key(piece.of.database, piece.of.key);
  for (const Trial& trial : step.lock.trials) of_key(trial.of.database, trial.of.key);
  const Work* work = &step.work;
  if (step.kind == StepRequest::Kind::kFinish) {
    if (const LockHolder* holder = participant_.locks().Find(step.id)) work = &holder->work;
  }
  of_commands(work->commands);
  of_commands(work->effects);
}

std::string AwaitedValues::Load(const StepRequest& step) {
  if (!partition_.keyspace().has_values_to_load()) return {};
  std::vector<std::pair<int, std::string>> keys;  // Loading may delete a key.
  size_t largest_bytes = storage::kHugeValueBytes;
  size_t expanded_bytes = 0;
  std::unordered_set<const storage::ItemHead*> seen;
  ForEachOf(step, [&](int database, storage::ItemHead& item) {
    if (!seen.insert(&item).second) return;
    expanded_bytes += item.plain_value_bytes();
    keys.emplace_back(database, item.key());
    largest_bytes = std::max(largest_bytes, item.location().load_bytes());
  });
  const base::BudgetRef budget = partition_.options().memory;
  if (!base::MayAllocate(budget, base::MemoryUse::kWork,
                         storage::Compressor::BeyondOwnRoom(expanded_bytes)))
    return resp::LackError(budget.PlanRetry({.needed_bytes = expanded_bytes}));
  const storage::ValueTier& tier = partition_.keyspace().tier();
  const uint64_t loaded_before = tier.loaded_bytes();
  for (const auto& [database, key] : keys) {
    const storage::Status status = partition_.execution().LoadValue(
        database, key, budget, /*is_hit=*/step.kind != StepRequest::Kind::kFinish);
    if (status) continue;
    if (status.error().code != storage::Code::kNoMemory) return LoadError(status.error());
    return resp::LackError(budget.PlanRetry(
        {.needed_bytes = largest_bytes, .kept_bytes = tier.loaded_bytes() - loaded_before}));
  }
  return {};
}

// The session's own commands in a transaction cannot be undone.
bool AwaitedValues::MayMiss(const Deferred& command) const {
  if (!partition_.keyspace().has_cold_values() || !command.call || command.run) return false;
  const PartitionCall& call = *command.call;
  return command.cold.wasted_us < kWastedUsMax && (!call.session || call.may_span) &&
         std::ranges::any_of(call.steps, [](const PartitionCall::Step& step) {
           return step.command != nullptr && MayFindKeys(*step.command, step.views());
         });
}

}  // namespace server
