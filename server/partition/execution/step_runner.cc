#include "server/partition/execution/step_runner.h"

#include <algorithm>
#include <array>

#include "base/large_string.h"
#include "resp/memory_errors.h"
#include "server/call/command.h"
#include "server/call/errors.h"
#include "server/call/key_positions.h"
#include "server/call/peer_commands.h"
#include "server/call/ticks.h"
#include "server/partition/execution/download_ticket.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/memory/write_meter.h"
#include "server/partition/execution/omissions.h"
#include "server/partition/execution/partition.h"
#include "server/partition/execution/savepoint.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {
namespace {

// Views of a step's arguments. A few of them need no allocation.
class ArgViews {
 public:
  explicit ArgViews(const base::PackedStrings& args) : size_(args.size()) {
    if (size_ > few_.size()) many_.resize(size_);
    std::ranges::copy(args, many_.empty() ? few_.data() : many_.data());
  }
  std::span<const std::string_view> span() const {
    return {many_.empty() ? few_.data() : many_.data(), size_};
  }

 private:
  std::array<std::string_view, 8> few_;
  std::vector<std::string_view> many_;
  size_t size_;
};

// The size of a transaction's effects, as far as its arguments tell.
struct EffectSize {
  size_t most = 0;
  size_t likely = 0;
};

EffectSize EffectSizeOf(const PartitionCall& call) {
  // The bound allows for lengths of 20 digits, which would triple many short arguments.
  constexpr size_t kUnusedDigits = 16;
  EffectSize size;
  for (const PartitionCall::Step& step : call.steps) {
    if (step.command == nullptr || !step.command->Has(kWrite)) continue;
    const size_t bytes = EffectBytesMax(ArgViews(step.args).span());
    size.most += bytes;
    size.likely += bytes - kUnusedDigits * step.args.size();
  }
  return size;
}

// A transaction runs only if it fits into one entry.
std::string_view WhyTooLarge(const PartitionCall& call, const EffectSize& size,
                             const OpenEntry& entry, WriteMeter& writes,
                             base::Reservation& entry_memory) {
  if (size.most > entry.BytesLeft()) return kTransactionTooLargeError;
  const bool grows = call.strictest() != nullptr && call.strictest()->Has(kGrows);
  return writes.Admit(size.likely, grows, entry_memory) ? "" : kNoMemoryForTransactionError;
}

// Returns the kind of a transaction that the reserve of a store has room for.
std::optional<WriteKind> AdmitToReserve(const PartitionCall& call, const EffectSize& size,
                                        Execution& execution) {
  const bool may_refuse = std::ranges::any_of(call.steps, [](const PartitionCall::Step& step) {
    return step.command != nullptr && step.command->Has(kWrite | kMayWrite) &&
           (SharesReserve(*step.command) || step.command->Has(kMayWrite | kMayGrow));
  });
  const WriteKind kind = KindOf(call);
  if (may_refuse && !execution.ReserveAllows(kind, size.likely)) return std::nullopt;
  return kind;
}

// Returns the first step from `first` on that cannot be undone, or the number of steps.
size_t EndOfRepeatable(const PartitionCall& call, size_t first) {
  if (!call.session) return call.steps.size();
  while (first < call.steps.size() && call.session->MayRepeat(first)) ++first;
  return first;
}

// A full store must be able to run such a transaction, so it has no savepoint and frees each key at
// once. It needs none, because a deletion asks for neither memory nor a value on disk.
bool OnlyDeletesKeys(const PartitionCall& call) {
  return std::ranges::all_of(call.steps, [](const PartitionCall::Step& step) {
    return step.command == nullptr || WatchTokenOf(step) || DeletesKeys(*step.command);
  });
}

// Runs the steps of an admitted transaction.
class StepRunner {
 public:
  StepRunner(const PartitionCall& call, const EffectSize& size, Partition& partition,
             resp::Writer& writer, WriteMeter& writes)
      : call_(call), size_(size), partition_(partition), writer_(writer), writes_(writes) {}

  // Returns nullopt if it has undone all steps for lack of memory.
  std::optional<Gate> Run() {
    ReserveEntry();
    if (EndOfRepeatable(call_, 0) == call_.steps.size() || OnlyDeletesKeys(call_)) {
      RunRange(0, call_.steps.size());
    } else if (!FitsInTrial() || !RunInParts()) {
      return std::nullopt;
    }
    partition_.entry().EndReservation();
    // The entry's commit proves leadership. Waiting for a round too would be wrong: a failed round
    // would report "not executed" for an entry that may still commit.
    if (wrote_) last_.read = 0;
    return last_;
  }

 private:
  // An undo ends the reservation.
  void ReserveEntry() {
    if (size_.likely > base::kUnreservedBytes) partition_.entry().Reserve(size_.most);
  }

  // Behind a step that cannot be repeated, it is too late to wait for room. A full node therefore
  // first runs the steps on keys and undoes them, with a little less memory than they will have.
  bool FitsInTrial() {
    const auto later = std::span(call_.steps).subspan(EndOfRepeatable(call_, 0));
    const base::BudgetRef budget = partition_.options().memory;
    if (std::ranges::none_of(later, [](const auto& step) { return step.command != nullptr; }) ||
        base::MayAllocate(budget, base::MemoryUse::kUpkeep, budget.limit_bytes() / 2))
      return true;
    base::Reservation margin(budget, base::MemoryUse::kUpkeep);
    (void)margin.Grow(budget.limit_bytes() / 128);
    Savepoint savepoint(partition_, /*may_span=*/false);
    {
      std::string discarded;
      resp::Writer writer(discarded, writer_.version());
      WriteMeter writes = writes_;
      StepRunner trial(call_, size_, partition_, writer, writes);
      for (size_t i = 0; i < call_.steps.size() && !savepoint.abandoned(); ++i) {
        const Command* const command = call_.steps[i].command;
        // A script may depend on an omitted step, and the state of Lua cannot be undone.
        if (command != nullptr && IsScript(*command)) break;
        if (command != nullptr || call_.session->SelectsDatabase(i)) trial.RunOne(i);
      }
    }
    const bool fits = !savepoint.lacks_memory();
    savepoint.Undo();
    partition_.keyspace().TakeGarbage().reset();
    call_.session->Rewind();
    if (fits) ReserveEntry();
    return fits;
  }

  // Only the steps between two that cannot be repeated are undone. All later commands on keys then
  // fail too, so that none deletes what an earlier one has failed to return. Returns false if it
  // has undone all steps.
  bool RunInParts() {
    for (size_t first = 0; first < call_.steps.size();) {
      const size_t end = EndOfRepeatable(call_, first);
      const size_t reply_begin = writer_.out().size();
      Savepoint savepoint(partition_, /*may_span=*/false);
      RunRange(first, end);
      if (savepoint.abandoned()) {
        base::Truncate(writer_.out(), reply_begin);
        savepoint.Undo();
        if (first == 0) return false;
        refuses_ = true;
        RunRange(first, call_.steps.size());
        return true;
      }
      savepoint.Keep();
      first = std::min(end + 1, call_.steps.size());
      RunRange(end, first);
    }
    return true;
  }

  void RunRange(size_t first, size_t end) {
    const Savepoint* savepoint = partition_.execution().savepoint();
    for (size_t i = first; i < end && (savepoint == nullptr || !savepoint->abandoned()); ++i)
      RunOne(i);
  }

  void RunOne(size_t index) {
    const PartitionCall::Step& step = call_.steps[index];
    if (step.command == &commands::kWatchKey) return;
    if (call_.session && call_.session->Take(index, step.args, writer_)) return;
    if (step.command == nullptr) {
      writer_.out() += step.reply;
      return;
    }
    // Commands such as COPY store far more than WhyTooLarge has seen in their arguments.
    const bool may_grow = step.command->Has(kGrows | kMayGrow | kMayWrite);
    const bool may_refuse = may_grow || partition_.execution().savepoint() != nullptr;
    if (refuses_ || (may_refuse && !writes_.AllowsStep(step.args, may_grow)))
      return writer_.Error(commands::kNoMemoryForCommand);
    if (partition_.execution().savepoint() != nullptr && !ExpectShortReply()) return;
    const Gate gate = RunStep(call_, step, partition_, writer_);
    wrote_ = wrote_ || gate.index == partition_.entry().index();
    last_ = {std::max(last_.index, gate.index), std::max(last_.read, gate.read)};
  }

  // A short reply asks for no memory, but millions of them may fill it.
  bool ExpectShortReply() {
    writer_.BeginReply(partition_.execution().memory().get());
    const bool fits = writer_.Expect(resp::kShortReplyBytes);
    writer_.EndReply();
    writer_.BeginReply(base::kUnlimitedMemory);
    return fits;
  }

  const PartitionCall& call_;
  const EffectSize size_;
  Partition& partition_;
  resp::Writer& writer_;
  WriteMeter& writes_;
  Gate last_;
  bool wrote_ = false;
  bool refuses_ = false;
};

}  // namespace

WriteKind KindOf(const PartitionCall& call) {
  std::vector<WriteKind> kinds;
  for (const PartitionCall::Step& step : call.steps) {
    if (step.command != nullptr && step.command->Has(kWrite | kMayWrite))
      kinds.push_back(KindOf(*step.command, ArgViews(step.args).span()));
  }
  return KindOfTransaction(std::move(kinds));
}

Gate RunStep(const PartitionCall& call, const PartitionCall::Step& step, Partition& partition,
             resp::Writer& writer, BlockRequest* block) {
  const ArgViews views(step.args);
  Request request;
  request.command = step.command;
  request.args = views.span();
  request.database = step.database;
  request.block = block;
  request.caller = call.caller;
  if (call.session) call.session->Complete(request);
  writer.set_is_copied(call.caller.remote);
  const size_t begin = writer.out().size();
  const uint64_t began = ReadTicks();
  const Gate gate = ExecuteOrOffer(partition, request, writer);
  const uint64_t ticks = ReadTicks() - began;
  const bool waits = block != nullptr && !block->keys.empty();
  CommandServices& services = partition.services();
  const bool is_nested = call.transaction && !call.pipeline;
  const bool runs_again =
      partition.keyspace().has_cold_values() && partition.keyspace().tier().has_missed();
  if (!waits && !runs_again) services.OnRan(request, ticks, is_nested);
  // The session may write the next reply of a transaction.
  writer.BeginReply(base::kUnlimitedMemory);
  if (is_nested) partition.execution().OnNested(request, ticks, writer.FailureAt(begin));
  return gate;
}

Gate RunTransactionSteps(const PartitionCall& call, Partition& partition, std::string& out) {
  resp::Writer writer(out, call.caller.resp_version);
  size_t conditions = 0;
  bool changed = false;
  for (const PartitionCall::Step& step : call.steps) {
    if (step.command != &commands::kWatchKey) continue;
    ++conditions;
    changed = !partition.watches().IsUnchanged(step.database, step.args[1], *WatchTokenOf(step)) ||
              changed;
  }
  if (changed) {
    writer.NullArray();
    return {};
  }
  Execution& execution = partition.execution();
  WriteMeter writes(partition.state(), partition.entry(), partition.eviction(), execution.memory());
  const EffectSize size = EffectSizeOf(call);
  // It may reach the reserve only in its middle, and must not be refused there.
  std::optional<WriteKind> kind = kEnteringReserve;
  if (partition.eviction().uses_reserve()) kind = AdmitToReserve(call, size, execution);
  if (!kind) {
    writer.Error(kOutOfMemoryError);
    return {};
  }
  base::Reservation entry_memory;
  const std::string_view error = WhyTooLarge(call, size, partition.entry(), writes, entry_memory);
  if (!error.empty()) {
    if (execution.memory().lacks())
      execution.set_wanted_bytes(execution.memory().End(/*kept_bytes=*/0));
    writer.Error(error);
    return {};
  }
  const size_t begin = out.size();
  writer.Array(call.steps.size() - conditions);
  execution.set_transaction_kind(kind);
  const std::optional<Gate> gate = StepRunner(call, size, partition, writer, writes).Run();
  execution.set_transaction_kind(std::nullopt);
  if (!gate) {
    call.session->Rewind();
    out.resize(begin);
    out += resp::LackReply(execution.wanted_bytes());
    return {};
  }
  execution.set_wanted_bytes(0);  // From here on, only an undo of all steps allows another run.
  return *gate;
}

bool NeedsSavepoint(const PartitionCall& call) {
  if (!call.transaction) return call.has_script();
  return EndOfRepeatable(call, 0) == call.steps.size() && !OnlyDeletesKeys(call);
}

}  // namespace server
