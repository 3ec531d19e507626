#include "server/partition/execution/partition_call.h"

#include <algorithm>
#include <cassert>

#include "base/large_string.h"
#include "resp/memory_errors.h"
#include "server/call/command.h"
#include "server/call/errors.h"
#include "server/call/key_positions.h"
#include "server/call/peer_commands.h"
#include "server/call/replies_ok.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/replica_count.h"
#include "server/partition/execution/savepoint.h"
#include "server/partition/execution/step_runner.h"
#include "storage/keyspace/tiering/value_tier.h"

namespace server {
namespace {

int DemandOf(const Command* command) {
  if (command == nullptr) return 0;
  if ((command->flags & kGrows) != 0) return command->verb() == Verb::kRestore ? 4 : 5;
  if ((command->flags & kWrite) != 0) return 3;
  return (command->flags & kMayWrite) != 0 ? 2 : 1;
}

Gate CountReplicas(const PartitionCall::Step& step, Partition& partition, std::string& out) {
  auto [index, goal] = std::get<ReplicasTerms>(step.terms);
  if (index == 0) index = partition.entry().last_write();
  if (goal > partition.state().core().configuration().voters.size() / 2)
    partition.state().replica().HurrySpares();
  const int64_t replicas =
      partition.state().ReplicasWith(index) + partition.feed().ReplicasWith(index);
  WriteReplicaCount({.replicas = replicas, .index = index}, out);
  return {};
}

Gate RunDirectly(const PartitionCall& call, Partition& partition, std::string& out,
                 BlockRequest* block) {
  if (call.transaction) return RunTransactionSteps(call, partition, out);
  resp::Writer writer(out, call.caller.resp_version);
  const PartitionCall::Step& step = call.steps.front();
  if (step.command == &commands::kCountReplicas) return CountReplicas(step, partition, out);
  if (step.command != &commands::kWatchKey) return RunStep(call, step, partition, writer, block);
  auto [token, is_owned] = std::get<WatchTerms>(step.terms);
  if (token == 0) {
    token = partition.watches().WatchRemotely(step.database, step.args[1], is_owned);
  } else if (!partition.watches().IsUnchanged(step.database, step.args[1], token)) {
    token = 0;
  }
  writer.Integer(static_cast<int64_t>(token));
  return {};
}

// The last two arguments of Run.
struct RunTerms {
  BlockRequest* block;
  size_t reply_bytes_max;

  bool IsExceededBy(size_t bytes) const { return reply_bytes_max != 0 && bytes > reply_bytes_max; }
};

// For a call that was undone because of a reply of that size.
Outcome OutcomeOfLargeReply(size_t bytes) {
  if (bytes > kForwardedReplyBytesMax) return Outcome::Refused(kTooLargeToReturnError);
  return Outcome::NeedsRoom(bytes);
}

// Returns nullopt if the call was undone.
std::optional<Gate> RunUndoably(const PartitionCall& call, Partition& partition, Outcome& outcome,
                                const RunTerms& terms) {
  Savepoint savepoint(partition, call.may_span);
  const size_t begin = outcome.reply.size();
  const Gate gate = RunDirectly(call, partition, outcome.reply, terms.block);
  if (savepoint.lacks_memory()) {
    base::Truncate(outcome.reply, begin);
    savepoint.Undo();
    if (call.session) call.session->Rewind();
    outcome.status = Outcome::Status::kRefused;
    outcome.reply += resp::LackReply(partition.execution().wanted_bytes());
    return std::nullopt;
  }
  if (savepoint.abandoned()) {
    savepoint.Undo();
    outcome = {.status = Outcome::Status::kSpans, .slot = savepoint.wanted_slot()};
    return std::nullopt;
  }
  if (const size_t bytes = outcome.reply.size(); terms.IsExceededBy(bytes)) {
    std::string().swap(outcome.reply);
    savepoint.Undo();
    outcome = OutcomeOfLargeReply(bytes);
    return std::nullopt;
  }
  savepoint.Keep();
  return gate;
}

// Whether the next script of a pipeline may follow at once. Blocked clients must be served first,
// and all scripts must share an entry, because they share a gate.
bool MayContinue(const PartitionCall& call, const Command& next, Partition& partition,
                 size_t reply_bytes) {
  constexpr size_t kReplyBytesMax = 16 << 10;
  return reply_bytes < kReplyBytesMax && !partition.key_waits().has_changed() &&
         !partition.entry().full() &&
         partition.Admit(next, call.caller.stale, partition.monotonic_ms()) == Admission::kYes;
}

Gate RunPipeline(const PartitionCall& call, Partition& partition, Outcome& outcome,
                 const RunTerms& terms) {
  std::string replies;
  size_t count = 0;
  Gate last;
  const raft::Index index = partition.entry().index();
  for (const PartitionCall::Step& step : call.steps) {
    if (count > 0 && !MayContinue(call, *step.command, partition, replies.size())) break;
    assert(partition.entry().index() == index);  // One receipt stands for all scripts.
    Savepoint savepoint(partition);
    const size_t begin = replies.size();
    resp::Writer writer(replies, call.caller.resp_version);
    const Gate gate = RunStep(call, step, partition, writer);
    constexpr size_t kArrayHeaderBytesMax = 16;
    const size_t reply_bytes = kArrayHeaderBytesMax + replies.size();
    if (savepoint.abandoned() || terms.IsExceededBy(reply_bytes)) {
      if (count == 0) {
        outcome = savepoint.abandoned() ? Outcome{Outcome::Status::kSpans}
                                        : OutcomeOfLargeReply(reply_bytes);
      }
      base::Truncate(replies, begin);
      savepoint.Undo();
      if (count > 0) partition.execution().set_wanted_bytes(0);  // The earlier scripts stand.
      break;
    }
    savepoint.Keep();
    ++count;
    last = {std::max(last.index, gate.index), std::max(last.read, gate.read)};
  }
  if (count == 0) return {};
  resp::Writer(outcome.reply, 2).Array(count);
  base::Append(outcome.reply, std::move(replies));
  if (last.index == partition.entry().index()) last.read = 0;  // See StepRunner::Run.
  return last;
}

Gate RunSteps(const PartitionCall& call, Partition& partition, Outcome& outcome,
              const RunTerms& terms) {
  if (call.pipeline) return RunPipeline(call, partition, outcome, terms);
  const storage::ValueTier& tier = partition.keyspace().tier();
  const bool is_undoable = call.may_span || terms.reply_bytes_max != 0 || NeedsSavepoint(call);
  const std::optional<Gate> gate = is_undoable
                                       ? RunUndoably(call, partition, outcome, terms)
                                       : RunDirectly(call, partition, outcome.reply, terms.block);
  if (partition.execution().wanted_bytes() != 0 || outcome.status == Outcome::Status::kRefused)
    return {};
  if (tier.has_missed()) {
    outcome = {.status = Outcome::Status::kSpans};
    return {};
  }
  if (!gate) return {};
  for (const PartitionCall::Step& step : call.steps) {
    const std::optional<uint64_t> token = WatchTokenOf(step);
    if (call.transaction && token) partition.watches().End(*token);
  }
  return *gate;
}

Gate RunCounted(const PartitionCall& call, Partition& partition, Outcome& outcome,
                const RunTerms& terms) {
  if (call.caller.counted_by == raft::kNobody) return RunSteps(call, partition, outcome, terms);
  KeyCounts& counts = partition.state().key_counts();
  KeyCounts apart;
  counts.SwapLookups(apart);
  partition.services().BeginRemoteCall(call);
  const Gate gate = RunSteps(call, partition, outcome, terms);
  counts.SwapLookups(apart);
  partition.services().EndRemoteCall(call, apart, outcome.reply, terms.block);
  return gate;
}

}  // namespace

const Command* StricterOf(const Command* first, const Command* second) {
  return DemandOf(second) > DemandOf(first) ? second : first;
}

const Command* PartitionCall::strictest() const {
  const Command* strictest = nullptr;
  for (const Step& step : steps) strictest = StricterOf(strictest, step.command);
  return strictest;
}

bool PartitionCall::has_script() const {
  return std::ranges::any_of(
      steps, [](const Step& step) { return step.command != nullptr && IsScript(*step.command); });
}

bool PartitionCall::returns_values() const {
  return std::ranges::any_of(steps, [this](const Step& step) {
    const Command* command = step.command;
    if (command == nullptr) return false;
    if (!command->Has(kWrite))
      return !command->Has(kInternal) && (transaction || IsScript(*command));
    if (command->verb() != Verb::kSetString) return WriteReturnsValues(*command, {});
    return step.args.size() > 3 && WriteReturnsValues(*command, step.views());
  });
}

size_t PartitionCall::bytes() const {
  constexpr size_t kLengthBytes = 8;  // Of an argument in a frame or an entry.
  size_t bytes = sizeof *this;
  size_t viewed_count = 0;  // One step runs at a time.
  for (const Step& step : steps) {
    bytes += sizeof step + step.reply.size() + base::PackedStrings::BytesFor(step.args) +
             kLengthBytes * step.args.size();
    viewed_count = std::max(viewed_count, step.args.size());
  }
  return bytes + viewed_count * sizeof(std::string_view);
}

PartitionCall CallOf(const Command& command, std::span<const std::string_view> args, int database,
                     int resp_version) {
  PartitionCall call;
  call.steps.push_back({&command, base::PackedStrings(args), database, {}});
  call.caller.resp_version = resp_version;
  return call;
}

void SetCaller(PartitionCall& call, Caller caller, bool may_span) {
  call.caller = std::move(caller);
  call.may_span = may_span && call.has_script();
  if (call.caller.rights) call.user = call.caller.rights->name();
}

PartitionCall PeerCallOf(const Command& command, std::string_view message) {
  PartitionCall call;
  call.steps.push_back({&command, {command.name, message}, 0, {}});
  return call;
}

PartitionCall::Step WatchStep(int database, std::string_view key, WatchTerms terms) {
  return {&commands::kWatchKey, {commands::kWatchKey.name, key}, database, {}, terms};
}

uint64_t WatchTokenIn(std::string_view reply) {
  return resp::IntegerOf<uint64_t>(reply).value_or(0);
}

std::optional<uint64_t> WatchTokenOf(const PartitionCall::Step& step) {
  if (step.command != &commands::kWatchKey) return std::nullopt;
  return std::get<WatchTerms>(step.terms).token;
}

PartitionCall ReplicasCall(raft::Index index, int64_t goal) {
  const ReplicasTerms terms{.index = index, .goal = goal > 0 ? static_cast<uint64_t>(goal) : 0};
  PartitionCall call;
  call.steps.push_back({&commands::kCountReplicas, {commands::kCountReplicas.name}, 0, {}, terms});
  return call;
}

PartitionCall ScriptCall(std::optional<std::string_view> source, ScriptTerms terms) {
  PartitionCall call;
  call.steps.push_back({&commands::kShareScript, {}, 0, {}, terms});
  if (source) call.steps.front().args = {*source};
  return call;
}

bool IsScriptCall(const PartitionCall& call) {
  return call.steps.front().command == &commands::kShareScript;
}

Gate Run(const PartitionCall& call, Partition& partition, Outcome& outcome, BlockRequest* block,
         size_t reply_bytes_max) {
  const RunTerms terms{block, reply_bytes_max};
  partition.execution().set_wanted_bytes(0);
  if (!call.origin) return RunCounted(call, partition, outcome, terms);
  // The sender repeats the call once its term has ended, or its barrier is logged, without a
  // receipt.
  const raft::Term term = call.origin->term;
  if (term != 0 && (term != partition.term() || partition.barriers().Refuses(term, call.receipt))) {
    outcome = Outcome::Of(Outcome::Status::kNotLeader);
    return {};
  }
  const Gate gate = RunCounted(call, partition, outcome, terms);
  const std::string_view reply = outcome.reply;
  const bool may_run_again = partition.execution().wanted_bytes() != 0;
  if (term != 0 && partition.serving() && !reply.empty() && !may_run_again) {
    const Command* command = call.strictest();
    if (command == &commands::kBarrier) partition.barriers().Add(term, call.receipt);
    // A write that changed nothing needs a receipt only if its reply cannot leave at once.
    const bool writes = (command->flags & (kWrite | kMayWrite)) != 0 && gate.index != 0;
    if (writes || command == &commands::kBarrier) partition.entry().LogReceipt(call.receipt, reply);
  }
  if (!gate.open()) partition.gates().CountHeldReply(reply.size());
  return gate;
}

Gate RunPlainly(const PartitionCall& call, Partition& partition, std::string& reply) {
  assert(!call.origin);
  assert(!call.may_span);
  Outcome outcome{.reply = std::move(reply)};
  const Gate gate = Run(call, partition, outcome);
  reply = std::move(outcome.reply);
  return gate;
}

PartitionCall BarrierCall() {
  return CallOf(commands::kBarrier, {&commands::kBarrier.name, 1}, 0, 2);
}

void UseResolvedArguments(Deferred& command) {
  if (!command.wait || command.wait->resolved.empty()) return;
  PartitionCall call = *command.call;
  call.steps.front().args = base::PackedStrings(command.wait->resolved);
  command.call = std::make_shared<const PartitionCall>(std::move(call));
}

void SetSlotEpoch(Deferred& command, discovery::SlotEpoch epoch) {
  command.caller.slot_epoch = epoch;
  if (!command.call || command.call->caller.slot_epoch == epoch) return;
  PartitionCall call = *command.call;
  call.caller.slot_epoch = epoch;
  command.call = std::make_shared<const PartitionCall>(std::move(call));
}

Deferred DeferredOf(PartitionCall call, uint16_t slot) {
  Deferred deferred;
  deferred.command = call.strictest();
  deferred.caller = call.caller;
  deferred.slot = slot;
  deferred.bytes = call.bytes();
  deferred.call = std::make_shared<const PartitionCall>(std::move(call));
  return deferred;
}

}  // namespace server
