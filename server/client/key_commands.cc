#include "server/client/key_commands.h"

#include <optional>
#include <string>
#include <vector>

#include "server/call/key_positions.h"
#include "server/client/fan_out.h"
#include "server/client/keyless_script.h"
#include "server/partition/command_batch.h"
#include "server/partition/refusals.h"
#include "server/partition/savepoint.h"
#include "server/transaction/key_split.h"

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
  if (!state_.clustered()) return RunAt(prepared, {});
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
  const bool may_span = MaySpan(state_, ScopeOf(state_, session_));
  if (!may_span && sequencer_.idle()) return RunAt(prepared, to);
  const Command& command = *prepared.command;
  const bool stale = !MayChangeKeys(command) && MayReadStale(command);
  const bool may_join = may_span && !stale;
  if (may_join && IsWorthRun(to.partition) && AddToRun(prepared))
    return DispatchOutcome::kSubmitted;
  if (sequencer_.Pass(to.partition, stale)) return RunAt(prepared, to);
  if (may_join && AddToRun(prepared)) return DispatchOutcome::kSubmitted;
  return command.Has(kBlocking) ? RunBlocking(command, prepared.parsed.args, to)
                                : RunLater(prepared, to);
}

// A single command is cheapest on its own, and so is a pipeline for a partition of this node.
bool KeyCommands::IsWorthRun(uint32_t partition) const {
  return spread_ == Spread::kSeveralPartitions ||
         (spread_ == Spread::kOnePartition && !state_.Leads(partition));
}

// Returns false if a run cannot hold the command.
bool KeyCommands::AddToRun(const PreparedCommand& prepared) {
  const Command& command = *prepared.command;
  const resp::Parser::Command& parsed = prepared.parsed;
  const size_t bytes = parsed.raw.empty() ? EffectBytesMax(parsed.args) : parsed.raw.size();
  if (bytes > CommandRun::kCommandBytesMax) return false;
  const std::optional<uint16_t> slot =
      prepared.first.has_keys && UsesOneKey(command) && MayBatch(command)
          ? prepared.first.slot
          : CommandRun::SlotFor(command, parsed.args, state_.partition_map);
  if (!slot) return false;
  Flush();
  used_leader_ = true;
  sequencer_.AddToRun(command, parsed, *slot);
  return true;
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
  if (session_.modes.readonly && !settings.cluster_standalone) return true;
  const bool by_default = settings.cluster_follower_reads && !session_.expects.master;
  return (session_.modes.readonly || by_default) && !used_leader_ &&
         session_.multi.watched.empty() && (command.flags & (kWrite | kMayWrite)) == 0;
}

inline DispatchOutcome KeyCommands::RunAt(const PreparedCommand& prepared, const Destination& to) {
  const Command& command = *prepared.command;
  if ((command.flags & kBlocking) != 0) return RunBlocking(command, prepared.parsed.args, to);
  const bool stale = state_.clustered() && MayReadStale(command);
  PartitionHost* host = context_.hosts.Find(to.partition);
  if (host == nullptr)
    return AddToRequest(prepared, to, stale) ? DispatchOutcome::kSubmitted : RunLater(prepared, to);
  if (host->deferred().MayDelay(command, prepared.parsed.args, session_.id) ||
      FollowsForwarded(state_, context_.forwarder, to.partition, stale))
    return RunLater(prepared, to);

  Flush();
  const Admission admission = host->partition().Admit(command, stale, state_.time.monotonic_ms);
  if (admission != Admission::kYes) [[unlikely]]
    return OnNotAdmitted(prepared, to, *host, admission);
  std::string_view value;
  resp::Writer reply = replies_.writer();
  reply.Borrow(value);
  const Gate gate = Execute(prepared, *host, stale, reply);
  if (!value.empty()) [[unlikely]]
    replies_.EndBulk(value, gate);
  replies_.Finish(&host->partition(), gate);
  host->deferred().ServeBlocked();
  return DispatchOutcome::kRan;
}

// A script that may turn out to need other partitions.
DispatchOutcome KeyCommands::RunScript(const PreparedCommand& prepared, const Destination& to) {
  const Command& command = *prepared.command;
  const Args args = prepared.parsed.args;
  const bool stale = MayReadStale(command);
  PartitionHost* host = to.has_keys ? context_.hosts.Find(to.partition) : nullptr;
  if (host == nullptr || !sequencer_.Pass(to.partition, stale && !MayChangeKeys(command)) ||
      host->deferred().MayDelay(command, args, session_.id) ||
      FollowsForwarded(state_, context_.forwarder, to.partition, stale) ||
      host->partition().Admit(command, stale, state_.time.monotonic_ms) != Admission::kYes)
    return RunLater(prepared, to);

  Flush();
  std::string& out = replies_.queue().buffer();
  const size_t begin = out.size();
  Savepoint savepoint(host->partition(), ScriptIdOf(args[1]));
  savepoint.Declare(command, args);
  const Gate gate = Execute(prepared, *host, stale, replies_.writer());
  if (!savepoint.abandoned()) {
    replies_.Finish(&host->partition(), gate);
    savepoint.Keep();  // Its messages may go to this client, so the reply must be complete.
    host->deferred().ServeBlocked();
    return DispatchOutcome::kRan;
  }
  out.resize(begin);
  savepoint.Undo();
  return RunLater(prepared, {.spans = true});
}

inline Gate KeyCommands::Execute(const PreparedCommand& prepared, PartitionHost& host, bool stale,
                                 resp::Writer reply) {
  context_.hosts.Activate(host);
  // With designated initializers, g++ would first clear it with a slow `rep stos`.
  Request request;
  request.command = prepared.command;
  request.args = prepared.parsed.args;
  request.raw = prepared.parsed.raw;
  request.database = session_.database;
  request.stale = stale;
  request.touches = !session_.modes.no_touch;
  request.client = session_.id;
  if (session_.tracking.tracker)
    request.tracker = session_.tracking.ForReads(session_.tracking.caching);
  request.user = session_.login.rights.get();
  request.any_slot = state_.clustered() && Forwards(state_, session_);
  if (prepared.host == &host) request.first_key = prepared.first_key;
  Partition& partition = host.partition();
  const Gate gate = partition.Execute(request, reply);
  if (gate.index != 0 && gate.index == partition.entry().index())
    writes_.Note(host.id(), gate.index);
  return gate;
}

DispatchOutcome KeyCommands::OnNotAdmitted(const PreparedCommand& prepared, const Destination& to,
                                           PartitionHost& host, Admission admission) {
  if (const std::string_view refusal = RefusalText(admission); !refusal.empty()) {
    context_.hosts.Activate(host);  // Admission may have evicted keys.
    return Fail(refusal);
  }
  if (admission == Admission::kLoading && !state_.clustered()) return Fail(kLoadingError);
  if (admission != Admission::kMoved || Forwards(state_, session_)) return RunLater(prepared, to);
  const std::string moved =
      state_.MovedError(to.slot, host.partition().leader(), session_.origin.encrypted);
  if (moved.empty()) return RunLater(prepared, to);
  context_.stats.counters().moved.Add();
  return Fail(moved);
}

DispatchOutcome KeyCommands::Fail(std::string_view error) {
  replies_.writer().Error(error);
  replies_.Finish();
  return DispatchOutcome::kRan;
}

// Returns false if the command cannot travel in a CommandRequest.
bool KeyCommands::AddToRequest(const PreparedCommand& prepared, const Destination& to, bool stale) {
  if (session_.modes.reply != ReplyMode::kOn) return false;
  // The other options change only through session commands, which flush.
  const bool continues =
      request_ && request_->partition == to.partition && request_->options.stale == stale &&
      request_->options.tracker == session_.tracking.ForReads(session_.tracking.caching) &&
      replies_.queue().IsLast(request_->reservation);
  if (!continues) {
    Flush();
    request_ = context_.requests.NewRequest(to.partition);
    if (!request_) return false;
    request_->partition = to.partition;
    request_->connection = session_.address.connection;
    request_->reservation = replies_.Reserve();
    request_->options = CallOptionsOf(state_, session_, stale);
  }
  const size_t bytes_before = request_->commands.bytes();
  request_->commands.Add({prepared.command, to.slot, session_.database}, prepared.parsed);
  replies_.Await();
  NoteSubmitted(*prepared.command, to.partition);
  if (!stale) {
    used_leader_ = true;
    replies_.CountForwarded(request_->commands.bytes() - bytes_before);
  }
  return true;
}

DispatchOutcome KeyCommands::RunLater(const PreparedCommand& prepared, const Destination& to) {
  const Command& command = *prepared.command;
  Deferred deferred = OptionsFor(command).Apply(command, prepared.parsed.args, to.slot);
  deferred.answer = replies_.Defer(command);
  Submit(to, std::move(deferred));
  return DispatchOutcome::kSubmitted;
}

DispatchOutcome KeyCommands::RunAcross(const PreparedCommand& prepared, const Destination& to) {
  const Command& command = *prepared.command;
  if ((command.flags & kBlocking) != 0) return RunBlocking(command, prepared.parsed.args, to);
  // Followers take no locks.
  if ((command.flags & (kEachKey | kWrite)) == kEachKey && MayReadStale(command))
    return sequencer_.idle() ? RunByKey(command, prepared.parsed.args) : RunLater(prepared, to);
  return AddToRun(prepared) ? DispatchOutcome::kSubmitted : RunLater(prepared, to);
}

void KeyCommands::Submit(const Destination& to, Deferred command) {
  Flush();
  const bool may_span = command.call && command.call->may_span;
  if (!command.stale || to.spans || may_span) {
    used_leader_ = true;
    if (!command.wait) replies_.CountForwarded(command.bytes);  // A blocked session is held anyway.
  }
  if (!to.spans) NoteSubmitted(*command.command, to.partition);
  sequencer_.Add(to, std::move(command));
}

DispatchOutcome KeyCommands::RunBlocking(const Command& command, Args args, const Destination& to) {
  PartitionCall call = CallOf(command, args, session_.database, session_.resp_version);
  if (state_.clustered() && Forwards(state_, session_))
    call.began_ms = static_cast<int64_t>(state_.time.monotonic_ms);
  Deferred deferred = OptionsFor(command).Apply(std::move(call), to.slot);
  session_.key_wait = deferred.wait = std::make_shared<KeyWait>();
  // A client that may have left gets one attempt. An element that it waited for would be lost.
  if (status_.input_ended()) deferred.wait->Stop(KeyWait::End::kError);
  status_.Add(Hold::kBlocked);
  SubmitBlocking(to, deferred);
  return DispatchOutcome::kSubmitted;
}

void KeyCommands::SubmitBlocking(const Destination& to, const Deferred& command) {
  Deferred attempt = command;
  attempt.answer = status_.lifetime().Guard([this, to, command](Outcome outcome) {
    if (!command.call->began_ms || outcome.status != Outcome::Status::kRoleChanged)
      return replies_.OnUnblocked(*command.command, std::move(outcome));
    // The command waits at the next leader, once the partition has finished changing its role.
    context_.services.scheduler.Defer(
        status_.lifetime().Guard([this, to, command] { SubmitBlocking(to, command); }));
  });
  Submit(to, std::move(attempt));
}

DispatchOutcome KeyCommands::RunWithoutKeys(const Command& script, Args args,
                                            const Destination& to) {
  Flush();
  NoteSubmitted(script, to.partition);
  Deferred deferred = OptionsFor(script).Apply(script, args, to.slot);
  deferred.answer = replies_.Defer(script);
  RunKeylessScript(context_.services, deferred, to.partition);
  // The script may move to another partition, where later commands must not arrive first.
  if (replies_.awaited() > 0) status_.Add(Hold::kDrain);
  return DispatchOutcome::kSubmitted;
}

DispatchOutcome KeyCommands::RunByKey(const Command& command, Args args) {
  Flush();
  const CallOptions options = OptionsFor(command);
  std::vector<CommandPart> parts;
  std::vector<std::vector<size_t>> positions;
  for (KeyPart& part : SplitKeys(command, args, state_.partition_map)) {
    NoteSubmitted(command, part.partition);
    parts.push_back({part.partition, options.Apply(command, part.args, /*slot=*/0)});
    positions.push_back(std::move(part.positions));
  }
  RunParts(context_.services, std::move(parts),
           [&command, positions = std::move(positions),
            answer = replies_.Defer(command)](const std::vector<std::string>& replies) {
             answer(Outcome::Recognize(JoinReplies(command, positions, replies)));
           });
  return DispatchOutcome::kSubmitted;
}

DispatchOutcome KeyCommands::RunOnAllPartitions(const Command& command, Args args) {
  Flush();
  const uint32_t written = (command.flags & kWrite) != 0 ? state_.partitions() : 0;
  for (uint32_t partition = 0; partition < written; ++partition) {
    if (state_.Leads(partition)) NoteSubmitted(command, partition);
  }
  PartitionCall call = CallOf(command, args, session_.database, session_.resp_version);
  call.client = session_.id;
  FanOut(context_.services, std::move(call), [answer = replies_.Defer(command)](std::string reply) {
    answer(Outcome::Recognize(std::move(reply)));
  });
  return DispatchOutcome::kSubmitted;
}

CallOptions KeyCommands::OptionsFor(const Command& command) const {
  return CallOptionsOf(state_, session_, MayReadStale(command));
}

// The log index of a submitted write is unknown, so WAIT asks the partition for its last one.
void KeyCommands::NoteSubmitted(const Command& command, uint32_t partition) {
  if ((command.flags & (kWrite | kMayWrite)) != 0) writes_.Note(partition, 0);
}

}  // namespace server
