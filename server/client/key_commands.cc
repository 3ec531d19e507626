#include "server/client/key_commands.h"

#include <optional>
#include <string>
#include <vector>

#include "resp/memory_errors.h"
#include "server/api/rerouting.h"
#include "server/call/access.h"
#include "server/call/errors.h"
#include "server/call/key_positions.h"
#include "server/call/lease_read.h"
#include "server/client/fan_out.h"
#include "server/client/keyless_script.h"
#include "server/client/transaction_plan.h"
#include "server/cluster/forwarding/forwarder.h"
#include "server/partition/execution/command_batch.h"
#include "server/partition/execution/partition_call.h"
#include "server/partition/execution/refusals.h"
#include "server/partition/execution/replica_read.h"
#include "server/partition/execution/request_copies.h"
#include "server/partition/execution/savepoint.h"
#include "server/transaction/coordinator/key_split.h"

namespace server {
namespace {

// SORT_RO names one key, but its patterns may name more.
bool UsesOneKey(const Command& command) {
  return HasOneKey(command) && (command.flags & kMovableKeys) == 0;
}

}  // namespace

DispatchOutcome KeyCommands::Run(const PreparedCommand& prepared) {
  const Command& command = *prepared.command;
  const Args args = prepared.parsed.args;
  if (!state_.clustered())
    return state_.index == 0 ? RunAt(prepared, {}) : RunInOrder(prepared, {});
  // Nearly every command has one key, which the pipeline has located already.
  if (prepared.first.has_keys && UsesOneKey(command) &&
      ClusterRefusal(state_, session_, command).empty())
    return RunInOrder(prepared, prepared.first);

  const Route route = RouteOf(state_, context_.hosts, session_, command, args);
  switch (route.kind) {
    case Route::Kind::kPartition:
      return RunInOrder(prepared, route.to);
    case Route::Kind::kScript:
      return RunScript(prepared, route.to);
    case Route::Kind::kKeylessScript:
      return RunWithoutKeys(command, args, route.to);
    case Route::Kind::kAcross:
      return RunAcross(prepared, route.to);
    case Route::Kind::kByKey:
      return RunByKey(command, args);
    case Route::Kind::kAllPartitions:
      return RunOnAllPartitions(command, args);
    case Route::Kind::kRefused:
      break;
  }
  return Fail(route.error);
}

inline DispatchOutcome KeyCommands::RunInOrder(const PreparedCommand& prepared,
                                               const Destination& to) {
  if (state_.shards == 1 && !Forwards(state_, session_) && sequencer_.idle())
    return RunAt(prepared, to);
  const Command& command = *prepared.command;
  const bool stale = state_.clustered() && !MayChangeKeys(command) && MayReadStale(command);
  const bool may_join = MayBatch(command) && !MayBlock(command, prepared.parsed.args) &&
                        !sequencer_.PrefersCall(to.partition) && !replies_.ignores_moved();
  if (may_join && IsWorthRun(to.partition, stale) && AddToRun(prepared, to))
    return DispatchOutcome::kSubmitted;
  if (sequencer_.Pass(to.partition, stale)) return RunAt(prepared, to);
  if (may_join && AddToRun(prepared, to)) return DispatchOutcome::kSubmitted;
  return RunLater(prepared, to);
}

// A command that could run here joins the run of its pipeline, which would otherwise have to wait
// for its commit. Batches cannot carry a tracker.
inline bool KeyCommands::IsWorthRun(uint32_t partition, bool stale) const {
  if (spread_.several_partitions && !stale && sequencer_.orders_all()) return true;
  if (session_.tracking.tracker) return false;
  const bool may_leave = !stale && state_.clustered() && Forwards(state_, session_);
  if (!may_leave && state_.shards == 1) return false;
  return (spread_.several_partitions && spread_.elsewhere) ||
         context_.hosts.Find(partition) == nullptr || (may_leave && !state_.Leads(partition));
}

// Returns false if a run cannot hold the command.
bool KeyCommands::AddToRun(const PreparedCommand& prepared, const Destination& to) {
  const Command& command = *prepared.command;
  const resp::Parser::Command& parsed = prepared.parsed;
  const size_t bytes = parsed.raw.empty() ? EffectBytesMax(parsed.args) : parsed.raw.size();
  if (!CommandRun::Fits(command, bytes)) return false;
  const bool may_span = MaySpan(ScopeOf(state_, session_));
  std::optional<uint16_t> slot = to.slot;
  if (may_span && !UsesOneKey(command))
    slot = CommandRun::SlotFor(command, parsed.args, state_.partition_map);
  if (!slot || UsesUnnamedKeys(command, parsed.args)) return false;

  // Transactions take no locks on followers. Elsewhere the flag does no harm to a write.
  const bool stale = state_.clustered() && MayReadStale(command) &&
                     !(may_span && (to.spans || MayChangeKeys(command)));
  used_leader_ = used_leader_ || !stale;
  sequencer_.BeginUnit(command, stale, bytes).Add({&command, *slot, session_.database}, parsed);
  return true;
}

bool KeyCommands::TryTransaction(const Command& exec, const Destination& to,
                                 std::span<QueuedCommand> commands) {
  const Command* strictest = nullptr;
  for (const QueuedCommand& queued : commands) {
    if (!MayBatch(*queued.command)) return false;
    strictest = StricterOf(strictest, queued.command);
  }
  if (strictest == nullptr) return false;
  const bool stale = state_.clustered() && MayReadStale(*strictest);
  if (to.spans) return AddToRun(exec, commands);
  if (!sequencer_.Pass(to.partition, stale && !MayChangeKeys(*strictest))) {
    return !stale && sequencer_.orders_all() && !sequencer_.PrefersCall(to.partition) &&
           AddToRun(exec, commands);
  }
  PartitionHost* host = HostIfReady(to.partition, *strictest, stale);
  if (host == nullptr || host->deferred().MayDelayAny()) return false;

  PartitionCall call;
  call.transaction = true;
  call.caller = CallerOf(state_, session_, stale);
  call.steps.reserve(commands.size());
  for (QueuedCommand& queued : commands)
    call.steps.push_back({queued.command, std::move(queued.args), session_.database, {}});
  std::string& out = replies_.queue().buffer();
  const size_t begin = out.size();
  const Gate gate = RunPlainly(call, host->partition(), out);
  if (host->partition().execution().wanted_bytes() != 0) [[unlikely]] {
    out.resize(begin);
    for (size_t i = 0; i < commands.size(); ++i) commands[i].args = std::move(call.steps[i].args);
    return false;
  }
  if (resp::IsError({&out[begin], 1})) [[unlikely]]
    out.replace(begin, out.size(), ExecAbortReply({Outcome::Status::kRefused, out.substr(begin)}));
  Finish(*host, gate);
  return true;
}

bool KeyCommands::AddToRun(const Command& exec, std::span<const QueuedCommand> commands) {
  std::vector<uint16_t> slots;
  resp::Parser::Command parsed;
  size_t bytes = 0;
  for (const QueuedCommand& queued : commands) {
    parsed.args.assign(queued.args.begin(), queued.args.end());
    bytes += EffectBytesMax(parsed.args);
    const auto slot = CommandRun::SlotFor(*queued.command, parsed.args, state_.partition_map);
    if (!slot || bytes > CommandRun::kUnitBytesMax) return false;
    slots.push_back(*slot);
  }
  used_leader_ = true;
  CommandRun& run = sequencer_.BeginUnit(exec, /*stale=*/false, bytes);
  for (size_t i = 0; i < commands.size(); ++i) {
    parsed.args.assign(commands[i].args.begin(), commands[i].args.end());
    run.Add({commands[i].command, slots[i], session_.database}, parsed);
  }
  return true;
}

// Null unless the partition is on this shard, and admits the command now.
PartitionHost* KeyCommands::HostIfReady(uint32_t partition, const Command& command,
                                        bool stale) const {
  PartitionHost* host = context_.hosts.Find(partition);
  if (host == nullptr || FollowsForwarded(state_, context_.forwarder, partition, stale))
    return nullptr;
  context_.hosts.Activate(*host);  // Admission may evict keys.
  const Admission admission = host->partition().Admit(command, stale, state_.time.monotonic_ms);
  return admission == Admission::kYes ? host : nullptr;
}

// Completes the reply of a command that has run directly.
[[gnu::always_inline]] inline void KeyCommands::Finish(PartitionHost& host, const Gate& gate,
                                                       Savepoint* savepoint) {
  Partition& partition = host.partition();
  if (gate.index != 0 && gate.index == partition.entry().index())
    writes_.Note(host.id(), gate.index);
  replies_.Finish(&partition, gate);
  // A script's messages may go to this client, so the reply must be complete.
  if (savepoint != nullptr) savepoint->Keep();
  host.deferred().ServeBlocked();
}

std::string_view KeyCommands::Locate(const Command& command, Args args, Destination& to) const {
  const auto found =
      DestinationOf(state_, context_.hosts, ScopeOf(state_, session_), command, args);
  if (!found) return kCrossSlotError;
  to = *found;
  return ClusterRefusal(state_, session_, command);
}

// A read must not overtake the client's own forwarded commands. After WATCH, an old value would let
// EXEC overwrite a newer one. A script may write.
bool KeyCommands::MayReadStale(const Command& command) const {
  const Settings& settings = *state_.settings;
  if (session_.modes.readonly && !SeesOneRedis(state_, session_)) return true;
  const bool by_default = settings.cluster_follower_reads && !session_.expects.master;
  return (session_.modes.readonly || by_default) && !used_leader_ &&
         session_.multi.watched.empty() && (command.flags & (kWrite | kMayWrite)) == 0;
}

inline DispatchOutcome KeyCommands::RunAt(const PreparedCommand& prepared, const Destination& to) {
  const Command& command = *prepared.command;
  if ((command.flags & (kBlocking | kReadsIfFresh)) == kBlocking)
    return RunBlocking(command, prepared.parsed.args, to);
  const bool stale = state_.clustered() && MayReadStale(command);
  PartitionHost* host = context_.hosts.Find(to.partition);
  const KeyUse use{command, prepared.parsed.args, session_.database,
                   prepared.host == host ? &prepared.first_key : nullptr};
  if (host == nullptr || host->deferred().MayDelay(use, session_.id) ||
      FollowsForwarded(state_, context_.forwarder, to.partition, stale))
    return RunLater(prepared, to);

  if (command.Has(kReadsIfFresh)) [[unlikely]] {
    if (!MayReadFresh(prepared, *host, stale)) return RunLater(prepared, to);
  } else if (const Admission admission =
                 host->partition().Admit(command, stale, state_.time.monotonic_ms);
             admission != Admission::kYes) [[unlikely]] {
    return OnNotAdmitted(prepared, to, *host, admission);
  }
  if (IsScript(command)) [[unlikely]]
    return RunUndoably(prepared, to, *host, {.stale = stale});
  std::string_view value;
  resp::Writer reply = replies_.writer();
  reply.Borrow(value);
  const Gate gate = Execute(prepared, *host, stale, reply);
  if (reply.rest() != resp::Writer::Rest::kNone) [[unlikely]]
    return FinishLarge(prepared, *host, gate, reply, value);
  Finish(*host, gate);
  return DispatchOutcome::kRan;
}

bool KeyCommands::MayReadFresh(const PreparedCommand& prepared, PartitionHost& host,
                               bool stale) const {
  Partition& partition = host.partition();
  Request request{
      .command = prepared.command, .args = prepared.parsed.args, .database = session_.database};
  if (prepared.host == &host) request.first_key = prepared.first_key;
  return IsFreshRead(partition, request, state_.time.wall_ms) &&
         partition.Admit(kFreshRead, stale, state_.time.monotonic_ms) == Admission::kYes;
}

DispatchOutcome KeyCommands::FinishLarge(const PreparedCommand& prepared, PartitionHost& host,
                                         const Gate& gate, const resp::Writer& reply,
                                         std::string_view value) {
  using Rest = resp::Writer::Rest;
  const auto resume = [this] { status_.Release(Hold::kReplyMemory); };
  if (replies_.retry().Wait(resp::WantedMemoryOf(reply.failure()), resume)) {
    replies_.queue().Discard();
    status_.Add(Hold::kReplyMemory);
    return DispatchOutcome::kPostponed;
  }
  const bool is_bulk = reply.rest() == Rest::kBulk;
  const size_t unsent = is_bulk ? replies_.EndBulk(value, gate) : 0;
  const bool is_complete = is_bulk ? unsent == 0 : reply.rest() == Rest::kReplaced;
  if (is_complete || session_.modes.reply != ReplyMode::kOn) {
    Finish(host, gate);
    return DispatchOutcome::kRan;
  }
  storage::Keyspace& keyspace = host.keyspace();
  const storage::Item& item =
      *keyspace.database(session_.database).FindLoaded(keyspace.Hash(prepared.parsed.args[1]));
  // An estimate must not close a client.
  const OutputBufferLimit& limit = OutputLimitOf(state_, session_);
  size_t exceeded_bytes = 0;
  for (const auto bytes : {limit.soft_bytes, limit.hard_bytes}) {
    if (!is_bulk && std::cmp_greater(replies_.queue().size() + item.memory_bytes(), bytes))
      exceeded_bytes = std::max(exceeded_bytes, static_cast<size_t>(bytes));
  }
  const OutputSource::ValueOptions options{.rest = reply.rest(),
                                           .resp_version = reply.version(),
                                           .bytes = is_bulk ? value.size() : item.memory_bytes(),
                                           .sent_bytes = value.size() - unsent,
                                           .memory = state_.memory,
                                           .measured_bytes_max = exceeded_bytes};
  replies_.Finish(&host.partition(), gate);
  replies_.queue().Push(OutputSource::OfValue(keyspace, item, options), /*continues=*/true);
  host.deferred().ServeBlocked();
  return DispatchOutcome::kRan;
}

// A script that may turn out to need other partitions.
DispatchOutcome KeyCommands::RunScript(const PreparedCommand& prepared, const Destination& to) {
  const Command& command = *prepared.command;
  const bool stale = MayReadStale(command);
  const bool may_pass =
      to.has_keys && sequencer_.Pass(to.partition, stale && !MayChangeKeys(command));
  PartitionHost* host = may_pass ? HostIfReady(to.partition, command, stale) : nullptr;
  if (host == nullptr || host->deferred().MayDelayAny()) return RunLater(prepared, to);
  return RunUndoably(prepared, to, *host, {.stale = stale, .may_span = true});
}

DispatchOutcome KeyCommands::RunUndoably(const PreparedCommand& prepared, const Destination& to,
                                         PartitionHost& host, ScriptOptions options) {
  std::string& out = replies_.queue().buffer();
  const size_t begin = out.size();
  Savepoint savepoint(host.partition(), options.may_span);
  resp::Writer reply = replies_.writer();
  const Gate gate = Execute(prepared, host, options.stale, reply);
  if (!savepoint.abandoned()) {
    Finish(host, gate, &savepoint);
    return DispatchOutcome::kRan;
  }
  const bool lacks_memory = savepoint.lacks_memory();
  out.resize(begin);
  savepoint.Undo();
  if (!lacks_memory) return RunLater(prepared, {.spans = true});
  if (host.partition().execution().wanted_bytes() != 0) return RunLater(prepared, to);
  return Fail(commands::kNoMemoryForCommand);
}

inline Gate KeyCommands::Execute(const PreparedCommand& prepared, PartitionHost& host, bool stale,
                                 resp::Writer& reply) {
  context_.hosts.Activate(host);
  // With designated initializers, g++ would first clear it with a slow `rep stos`.
  Request request;
  request.command = prepared.command;
  request.args = prepared.parsed.args;
  request.raw = prepared.parsed.raw;
  request.database = session_.database;
  request.has_values = true;  // The callers have asked MayDelay.
  FillCaller(state_, session_, stale, request.caller);
  if (prepared.host == &host) request.first_key = prepared.first_key;
  return host.partition().Execute(request, reply);
}

DispatchOutcome KeyCommands::OnNotAdmitted(const PreparedCommand& prepared, const Destination& to,
                                           PartitionHost& host, Admission admission) {
  if (const std::string_view refusal = RefusalText(admission); !refusal.empty()) {
    context_.hosts.Activate(host);  // Admission may have evicted keys.
    return Fail(refusal);
  }
  if (admission == Admission::kLoading && !state_.clustered()) return Fail(kLoadingError);
  if (admission != Admission::kMoved || Forwards(state_, session_) || replies_.ignores_moved())
    return RunLater(prepared, to);
  const std::string moved =
      state_.MovedError(to.slot, host.partition().leader(), session_.origin.encrypted);
  if (moved.empty()) return RunLater(prepared, to);
  replies_.CountMoved(moved);
  return Fail(moved);
}

DispatchOutcome KeyCommands::Fail(std::string_view error) {
  replies_.writer().Error(error);
  replies_.Finish();
  return DispatchOutcome::kRan;
}

DispatchOutcome KeyCommands::RunLater(const PreparedCommand& prepared, const Destination& to) {
  const Command& command = *prepared.command;
  const Args args = prepared.parsed.args;
  if (MayBlock(command, args)) return RunBlocking(command, args, to);
  PartitionCall call = CallFor(command, args, to.partition);
  call.caller.downloads = IsRepeatableRead(command) && UsesOneKey(command) && !Speaks040(state_);
  Deferred deferred = DeferredOf(std::move(call), to.slot);
  deferred.answer = replies_.Defer(command, deferred.call);
  Submit(to, std::move(deferred));
  return DispatchOutcome::kSubmitted;
}

DispatchOutcome KeyCommands::RunAcross(const PreparedCommand& prepared, const Destination& to) {
  const Command& command = *prepared.command;
  if ((command.flags & kBlocking) != 0) return RunBlocking(command, prepared.parsed.args, to);
  // Followers take no locks.
  if ((command.flags & (kEachKey | kWrite)) == kEachKey && MayReadStale(command))
    return sequencer_.idle() ? RunByKey(command, prepared.parsed.args) : RunLater(prepared, to);
  return AddToRun(prepared, to) ? DispatchOutcome::kSubmitted : RunLater(prepared, to);
}

void KeyCommands::Submit(const Destination& to, Deferred command) {
  const bool may_span = command.call && command.call->may_span;
  if (!command.caller.stale || to.spans || may_span) {
    used_leader_ = true;
    // A blocked session is held anyway.
    if (!command.wait) replies_.CountForwarded(command.bytes + kCallOverheadBytes);
  }
  if (!to.spans) NoteSubmitted(*command.command, to.partition);
  const bool leaves = state_.clustered() && !to.spans && !state_.Leads(to.partition);
  if (leaves && !command.wait && command.call && command.call->returns_values())
    replies_.GiveRoom(command);
  sequencer_.Add(to, std::move(command));
}

void KeyCommands::SubmitStep(const Command& command, Args args, OnOutcome answer) {
  Destination to;
  if (const std::string_view error = Locate(command, args, to); !error.empty())
    return answer(Outcome::Refused(error));
  Deferred deferred = DeferredOf(CallFor(command, args, to.partition), to.slot);
  deferred.answer = std::move(answer);
  Submit(to, std::move(deferred));
}

DispatchOutcome KeyCommands::RunBlocking(const Command& command, Args args, const Destination& to) {
  PartitionCall call = CallFor(command, args, to.partition);
  if (state_.clustered()) call.began_ms = static_cast<int64_t>(state_.time.monotonic_ms);
  Deferred deferred = DeferredOf(std::move(call), to.slot);
  session_.key_wait = deferred.wait = std::make_shared<KeyWait>();
  if (state_.clustered()) deferred.wait->result = KeyWait::Result::kPending;
  // A client that may have left gets one attempt. An element that it waited for would be lost.
  if (status_.input_ended()) deferred.wait->Stop(KeyWait::End::kError);
  status_.Add(Hold::kBlocked);
  blocking_call_ = deferred.call;
  SubmitBlocking(to, deferred);
  return DispatchOutcome::kSubmitted;
}

void KeyCommands::OnRightsChanged() {
  const std::shared_ptr<const PartitionCall> call = blocking_call_.lock();
  if (!call || !session_.key_wait || session_.login.rights == nullptr) return;
  const PartitionCall::Step& step = call->steps.front();
  if (CheckAccess(*session_.login.rights, *step.command, step.views()).denied != acl::Denied::kNo)
    session_.key_wait->Stop(KeyWait::End::kError);
}

void KeyCommands::SubmitBlocking(const Destination& to, const Deferred& command) {
  Deferred attempt = command;
  const uint64_t version = state_.partition_map.version();
  const uint64_t sent_ms = state_.time.monotonic_ms;
  const bool leaves = state_.clustered() && !to.spans && !state_.Leads(to.partition);
  attempt.answer = status_.lifetime().Guard([=, this](Outcome outcome) {
    // Another node answers this late only if the command has blocked. That has ended the last wait
    // for memory, so a refusal begins a new one.
    if (leaves && state_.time.monotonic_ms >= sent_ms + Forwarder::kReplyTimeoutMs)
      replies_.retry().End();
    if (const size_t wanted = resp::WantedMemoryOf(outcome.reply);
        wanted != 0 && replies_.retry().Wait(wanted, [=, this] { SubmitBlocking(to, command); }))
      return;
    replies_.retry().End();
    const bool is_misrouted = outcome.status == Outcome::Status::kMisrouted;
    if (!is_misrouted &&
        (!command.caller.any_slot || outcome.status != Outcome::Status::kRoleChanged))
      return replies_.OnUnblocked(*command.call, std::move(outcome));
    const auto again = status_.lifetime().Guard([=, this] { SubmitBlocking(to, command); });
    // The command waits at the next leader, once the partition has finished changing its role.
    if (!is_misrouted) return context_.services.scheduler.Defer(again);
    const auto fail = [=, this](const Outcome& error) {
      replies_.OnUnblocked(*command.call, error);
    };
    AwaitNextMap(context_.services, version, {again, status_.lifetime().Guard(fail)});
  });
  Submit(to, std::move(attempt));
}

DispatchOutcome KeyCommands::RunWithoutKeys(const Command& script, Args args,
                                            const Destination& to) {
  NoteSubmitted(script, to.partition);
  const Deferred deferred = DeferredOf(CallFor(script, args, to.partition), to.slot);
  const auto attempt = [&services = context_.services, deferred](OnOutcome answer) {
    Deferred copy = deferred;
    copy.answer = std::move(answer);
    RunKeylessScript(services, copy, services.state.partition_map.PartitionOf(copy.slot));
  };
  UntilRouted(context_.services, attempt, replies_.Defer(script, deferred.call));
  // The script may move to another partition, where later commands must not arrive first.
  if (replies_.awaited() > 0) status_.Add(Hold::kDrain);
  return DispatchOutcome::kSubmitted;
}

DispatchOutcome KeyCommands::RunByKey(const Command& command, Args args) {
  if (MayChangeKeys(command)) {
    for (const KeyPart& part : SplitKeys(command, args, state_.partition_map))
      NoteSubmitted(command, part.partition);
  }
  RunKeyByKey(context_.services, CallFor(command, args, /*partition=*/0), replies_.Defer(command));
  return DispatchOutcome::kSubmitted;
}

DispatchOutcome KeyCommands::RunOnAllPartitions(const Command& command, Args args) {
  const uint32_t written = (command.flags & kWrite) != 0 ? state_.partitions() : 0;
  for (uint32_t partition = 0; partition < written; ++partition) {
    if (state_.Leads(partition)) NoteSubmitted(command, partition);
  }
  PartitionCall call = CallOf(command, args, session_.database, session_.resp_version);
  call.caller.client = session_.id;
  call.caller.forwards = session_.origin.http;
  // redis-cli --cluster adds up the DBSIZE that it sends to each node just after CLUSTER NODES.
  call.caller.redirects = session_.origin.redis_cluster ||
                          (command.verb() == Verb::kCountKeys && session_.expects.own_keys);
  const OnOutcome answer = replies_.Defer(command, std::make_shared<const PartitionCall>(call));
  FanOut(context_.services, session_, std::move(call), answer);
  // A repetition must not follow the client's later commands.
  if (replies_.awaited() > 0) status_.Add(Hold::kDrain);
  return DispatchOutcome::kSubmitted;
}

PartitionCall KeyCommands::CallFor(const Command& command, Args args, uint32_t partition) const {
  PartitionCall call = CallOf(command, args, session_.database, session_.resp_version);
  SetCaller(call, CallerOf(state_, session_, MayReadStale(command)),
            MaySpan(ScopeOf(state_, session_)));
  call.caller.slot_epoch = state_.partition_map.EpochOf(partition);
  if (replies_.ignores_moved()) call.caller.forwards = true;
  return call;
}

void KeyCommands::NoteSubmittedToAll(const Command& command) {
  for (uint32_t partition = 0; partition < state_.partitions(); ++partition)
    NoteSubmitted(command, partition);
}

// The log index of a submitted write is unknown, so WAIT asks the partition for its last one.
void KeyCommands::NoteSubmitted(const Command& command, uint32_t partition) {
  if ((command.flags & (kWrite | kMayWrite)) != 0) writes_.Note(partition, 0);
}

}  // namespace server
