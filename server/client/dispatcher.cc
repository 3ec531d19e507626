#include "server/client/dispatcher.h"

#include <algorithm>
#include <optional>
#include <string>

#include "base/ascii.h"
#include "server/api/replica_set.h"
#include "server/call/family.h"
#include "server/call/key_length.h"
#include "server/call/key_positions.h"
#include "server/call/lease_read.h"
#include "server/client/flushed_definitions.h"
#include "server/client/keyspace_coverage.h"
#include "server/client/pause_rules.h"
#include "server/client/transaction_plan.h"
#include "server/client/user_checks.h"
#include "server/commands/observing/auditing.h"
#include "server/commands/scripts.h"
#include "server/partition/execution/refusals.h"

namespace server {
namespace {

std::string UnknownCommand(Args args) {
  std::string shown;
  for (size_t i = 1; i < args.size() && shown.size() < 128; ++i) {
    shown += "'" + std::string(args[i].substr(0, 128 - shown.size())) + "' ";
  }
  return "ERR unknown command '" + std::string(args[0].substr(0, 128)) + "'" +
         (shown.empty() ? "" : ", with args beginning with: " + shown);
}

std::string UnknownSubcommand(Args args) {
  return "ERR unknown subcommand '" + std::string(args[1].substr(0, 128)) + "'. Try " +
         base::ToUpper(args[0]) + " HELP.";
}

std::string WrongArity(const Command& command) {
  return "ERR wrong number of arguments for '" + std::string(command.name) + "' command";
}

std::string NotWhileSubscribed(const Command& command) {
  return "ERR Can't execute '" + std::string(command.name) +
         "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
         "context";
}

// A web page can make a browser send a request to this port (cross-protocol attack).
bool LooksLikeHttp(std::string_view name) {
  return base::EqualsIgnoreCase(name, "post") || base::EqualsIgnoreCase(name, "host:");
}

// The partition checks the writes of scripts, and of transactions that were queued earlier.
std::string ReplicationRefusal(const ShardState& state, const Session& session,
                               const Command& command) {
  if (session.is_replica() && !command.Has(kAllowReplica))
    return "ERR Replica can't interact with the keyspace";
  const Settings& settings = *state.settings;
  if (!settings.replicaof) return {};
  const bool needs_data = MayChangeKeys(command) || (command.Has(kRead) && !session.modes.readonly);
  if (session.modes.redirects && needs_data)
    return "REDIRECT " + settings.replicaof->host + ":" + std::to_string(settings.replicaof->port);
  // Clients may define indexes here, because not every master passes its own on.
  const bool only_defines = command.session != nullptr && FamilyOf(command) != nullptr;
  if (settings.replica_read_only && command.Has(kWrite) && !only_defines)
    return std::string(kReadOnlyReplicaError);
  const bool needs_master =
      !settings.replica_serve_stale_data && ((command.flags & kStale) == 0 || IsScript(command));
  return std::string(needs_master && !state.counters.master_link_up ? kMasterDownError : "");
}

// Whether the master of one Redis is another node, and would run the command.
bool IsForOtherMaster(const ShardState& state, const Session& session, const Command& command) {
  if (!state.clustered() || state.partitions() != 1 || state.Leads(kMasterPartition) ||
      !SeesOneRedis(state, session) || session.origin.master_port)
    return false;
  return MayChangeKeys(command) ||
         (command.Has(kRead) && !session.modes.readonly && !state.settings->cluster_follower_reads);
}

// Empty if the command must be forwarded instead.
std::string RedirectToMaster(const ShardState& state, const Session& session,
                             const Command& command) {
  if (!IsForOtherMaster(state, session, command)) return {};
  const ReplicaSet set = ReplicaSetOf(*state.topology, *state.settings, RouteOf(session));
  const ReplicaSet::Member* master = set.master();
  if (master == nullptr || !set.master_is_up || set.is_master()) return {};
  return "REDIRECT " + master->host + ":" + std::to_string(master->port);
}

// An older leader would take the forwarded command for a damaged message.
bool IsTooNew(const ShardState& state, const Command& command) {
  return state.clustered() && state.topology->protocol_version < command.protocol_version;
}

// WATCH would read keys in the middle of the script.
bool RunsWhileBusy(const Command& command) {
  return (command.flags & kAllowBusy) != 0 && command.verb() != Verb::kWatch;
}

size_t RequestBytes(const resp::Parser::Command& parsed) {
  if (!parsed.raw.empty()) [[likely]]
    return parsed.raw.size();
  size_t bytes = 1;  // As an inline command.
  for (const std::string_view arg : parsed.args) bytes += arg.size() + 1;
  return bytes;
}

size_t QueuedBytes(Args args) {
  constexpr size_t kRoundingBytes = 8;  // The allocator's, on average.
  return sizeof(QueuedCommand) + base::PackedStrings::BytesFor(args) + kRoundingBytes;
}

}  // namespace

DispatchOutcome Dispatcher::Dispatch(PreparedCommand& prepared) {
  if (!Admit(prepared)) [[unlikely]]
    return DispatchOutcome::kRejected;
  const Command& command = *prepared.command;
  const size_t bytes = RequestBytes(prepared.parsed);
  if (bytes > kAlwaysAllowedKeyBytes &&
      MayCreateTooLongKey(command, prepared.parsed.args, state_.memory)) [[unlikely]] {
    Reject(&command, kKeyTooLongError);
    return DispatchOutcome::kRejected;
  }
  const Command* previous = std::exchange(session_.info.last_command, &command);
  if (session_.expects.own_keys && previous->verb() != Verb::kListNodes) [[unlikely]]
    session_.expects.own_keys = false;
  if (MustWait(command, prepared.parsed.args)) [[unlikely]]
    return DispatchOutcome::kPostponed;
  if (command.Has(kAllKeys) && RefusesOutdatedMap(state_, session_, command)) [[unlikely]] {
    Reject(&command, kOutdatedMapError);
    return DispatchOutcome::kRejected;
  }
  if (MayFlush(command) || IsAudited(command)) [[unlikely]] {  // One test, as both ask the verb.
    if (MayFlush(command) && FlushesDefinitions(state_, session_, command, prepared.parsed.args))
      return PrepareFlush(command);
    BeforeRareCommand(command, prepared.parsed.args);
  }
  if (!state_.command_names.has_no_renames()) [[unlikely]] {
    // The log and other nodes need the command's original name.
    prepared.parsed.args[0] = NameOf(command);
    prepared.parsed.raw = {};
  }

  // A script is shown before the commands that it calls.
  const bool monitored = state_.monitored();
  const bool shown_first = (command.flags & kSkipMonitor) != 0;
  if (monitored && shown_first) ShowToMonitors(prepared);
  if (context_.stats.IsLargeRequest(bytes)) [[unlikely]]
    context_.stats.OnLarge(kLargeRequestLog, command, prepared.parsed.args, bytes, session_);
  const bool queues = session_.multi.open && !command.Has(kNeverQueued);
  const DispatchOutcome outcome = queues ? Enqueue(command, prepared.parsed.args) : Run(prepared);
  if ((queues || outcome == DispatchOutcome::kSubmitted) &&
      IsForOtherMaster(state_, session_, command))
    context_.stats.counters().sent_to_master.Add();
  if (monitored && !shown_first && outcome != DispatchOutcome::kRejected &&
      outcome != DispatchOutcome::kPostponed)
    ShowToMonitors(prepared);
  return outcome;
}

void Dispatcher::BeforeRareCommand(const Command& command, Args args) {
  if (MayFlush(command)) replies_.OnFailedFlush(std::exchange(restore_definitions_, nullptr));
  if (!IsAudited(command) || session_.multi.open) return;
  replies_.Audit(
      std::make_unique<AuditEntry>(commands::AuditEntryOf(state_, &session_, command, args)));
}

bool Dispatcher::AdmitStep(PreparedCommand& prepared) {
  if (!Admit(prepared)) return false;
  session_.info.last_command = prepared.command;
  (void)MustWait(*prepared.command, prepared.parsed.args);
  return true;
}

void Dispatcher::ReportUploaded(const PreparedCommand& prepared, size_t bytes) {
  if (context_.stats.IsLargeRequest(bytes))
    context_.stats.OnLarge(kLargeRequestLog, *prepared.command, prepared.parsed.args, bytes,
                           session_);
  if (state_.monitored()) ShowToMonitors(prepared);
}

// Returns false after rejecting the command, or after closing the session.
inline bool Dispatcher::Admit(PreparedCommand& prepared) {
  const Args args = prepared.parsed.args;
  if (prepared.command == nullptr) [[unlikely]] {
    if (!LooksLikeHttp(args[0])) return Reject(nullptr, UnknownCommand(args));
    status_.Close();
    return false;
  }
  if (!prepared.command->subcommands.empty() && args.size() >= 2) {
    const Command* subcommand = FindSubcommand(*prepared.command, args[1]);
    if (subcommand == nullptr) return Reject(nullptr, UnknownSubcommand(args));
    prepared.command = subcommand;
  }
  const Command& command = *prepared.command;
  if (!ArityFits(command, args.size())) [[unlikely]]
    return Reject(&command, WrongArity(command));
  if (IsRestricted(session_)) [[unlikely]] {
    const std::string error = AccessRefusal(context_.services, session_, command, args);
    if (!error.empty()) return Reject(&command, error);
  }
  if (command.protocol_version != 0 && IsTooNew(state_, command)) [[unlikely]]
    return Reject(&command, "ERR This command can be used once all nodes are upgraded");
  if (session_.subscriptions.any() && session_.resp_version == 2 && !command.Has(kAllowSubscribed))
      [[unlikely]]
    return Reject(&command, NotWhileSubscribed(command));
  // Redis treats a monitor as a replica.
  if (session_.modes.monitors && (command.flags & (kRead | kWrite | kMayWrite)) != 0) [[unlikely]]
    return Reject(&command, "ERR Replica can't interact with the keyspace");
  if (session_.replica || state_.settings->replicaof) [[unlikely]] {
    const std::string error = ReplicationRefusal(state_, session_, command);
    if (!error.empty()) return Reject(&command, error);
  }
  if (session_.modes.redirects && Redirect(command)) [[unlikely]]
    return false;
  if (state_.loading() && (command.flags & kLoading) == 0) [[unlikely]] {
    const std::string cause = state_.counters.shortages.FirstCause();
    if (cause.empty()) return Reject(&command, kLoadingError);
    if (!MendsShortage(command)) return Reject(&command, "LOADING " + cause);
  }

  std::optional<scripting::Kind> script = state_.busy_with;
  // The script's thread refuses the commands on keys. A single server must refuse PING, too.
  const bool shares_partition = state_.shards > 1 && !state_.clustered();
  if (!script && (MayAskAllShards(command) || (shares_partition && command.session != nullptr)))
    script = commands::LongScriptOf(context_.services);
  // A client that awaits replies may have sent the script itself, and is not refused for that.
  if (!script && state_.clustered() && Forwards(state_, session_) && !session_.origin.sentinel &&
      replies_.awaited() == 0)
    script = state_.counters.scripts.Refusing(state_.time.monotonic_ms);
  if (script && !RunsWhileBusy(command)) [[unlikely]]
    return Reject(&command, scripting::BusyError(*script));
  return true;
}

// Returns true after the error. Redirected and forwarded commands must not overtake each other.
bool Dispatcher::Redirect(const Command& command) {
  const bool is_between_commands = !session_.multi.open && session_.multi.watched.empty() &&
                                   replies_.awaited() == 0 && keys_.sequencer().idle();
  if (!is_between_commands && !has_redirected_) return false;
  const std::string error = RedirectToMaster(state_, session_, command);
  if (error.empty()) {
    if (MayChangeKeys(command)) has_redirected_ = false;  // Later commands must follow this one.
    return false;
  }
  has_redirected_ = true;
  Reject(&command, error);
  return true;
}

bool Dispatcher::Reject(const Command* command, std::string_view error) {
  last_migration_ = 0;
  if (restore_definitions_) std::exchange(restore_definitions_, nullptr)();
  if (command != nullptr && command->verb() == Verb::kExec) {
    session_.multi.Discard();
    replies_.Reject(ExecAbortError(error));
  } else {
    if (session_.multi.open) session_.multi.failed = true;
    replies_.Reject(error);
  }
  return false;
}

// Holds the session if it returns true.
inline bool Dispatcher::MustWait(const Command& command, Args args) {
  if (state_.pauses_clients()) [[unlikely]] {
    if (last_migration_ == 0 && !state_.migrations.empty())
      last_migration_ = state_.migrations.last_number();
    if (IsPaused(context_.services, session_, command, args, last_migration_)) {
      status_.Add(Hold::kPause);
      return true;
    }
  }
  last_migration_ = 0;
  if ((replies_.forwarded_bytes() != 0 && MustDrainBefore(command)) ||
      (!keys_.sequencer().idle() && BypassesSequencer(command, args))) {
    status_.Add(Hold::kDrain);
    return true;
  }
  if (command.Has(kPubSub) && WaitForNextIteration(command)) [[unlikely]]
    return true;
  return state_.counters.message_backlogs.load(std::memory_order_relaxed) > 0 &&
         WaitForSubscribers(command);
}

// A pipeline of messages to thousands of subscribers would stall the other clients. Each publisher
// still sends one in each iteration, so that none can starve the others.
bool Dispatcher::WaitForNextIteration(const Command& command) {
  const bool has_waited = std::exchange(awaits_iteration_, false);
  if (has_waited || context_.services.channels.MayPushMore() ||
      !AddsToBacklog(state_, session_, command))
    return false;
  awaits_iteration_ = true;
  status_.Add(Hold::kIteration);
  context_.services.scheduler.Defer(status_.lifetime().Guard([this] {
    status_.Release(Hold::kIteration);
    status_.Activate();
  }));
  return true;
}

bool Dispatcher::WaitForSubscribers(const Command& command) {
  constexpr unsigned kPollsMax = 25;  // Then one command runs anyway.
  if (!AddsToBacklog(state_, session_, command) || ++backlog_polls_ % kPollsMax == 0) return false;
  status_.HoldForPoll(Hold::kMessages);
  return true;
}

// Postpones the command until the definitions are deleted, and rejects it if that has failed.
DispatchOutcome Dispatcher::PrepareFlush(const Command& command) {
  if (IsStandby(state_.counters.standby_state)) flush_error_ = kReadOnlyReplicaError;
  if (!flush_error_.empty()) {
    Reject(&command, std::exchange(flush_error_, {}));
    return DispatchOutcome::kRejected;
  }
  if (replies_.awaited() != 0) {  // So the next failure is that of this command.
    status_.Add(Hold::kDrain);
    return DispatchOutcome::kPostponed;
  }
  status_.Add(Hold::kFlush);
  restore_definitions_ = DeleteFlushedDefinitions(
      context_.services, status_.lifetime().Guard([this](std::string error) {
        flush_error_ = std::move(error);
        status_.Release(Hold::kFlush);
        status_.Activate();
      }));
  return DispatchOutcome::kPostponed;
}

// Whether the command could overtake those that wait in the sequencer. A blocking command would
// not, but its client's disconnect would drop them.
bool Dispatcher::BypassesSequencer(const Command& command, Args args) const {
  const MultiState& multi = session_.multi;
  if (multi.open) {
    const auto in_session = [](const Command* each) { return each->handler == nullptr; };
    return command.verb() == Verb::kExec &&
           std::ranges::any_of(multi.queued, in_session, &QueuedCommand::command);
  }
  if (command.session != nullptr)
    return command.keys.first != 0 || command.Has(kPubSub) || MayAskAllShards(command);
  if (command.Has(kAllKeys) || MayBlock(command, args)) return true;
  if (!state_.clustered() || HasOneKey(command) || MaySpan(ScopeOf(state_, session_))) return false;
  const Route::Kind route = RouteOf(state_, context_.hosts, session_, command, args).kind;
  return route == Route::Kind::kKeylessScript || route == Route::Kind::kByKey;
}

// For example, SCRIPT FLUSH must not overtake the EVALSHA before it, and neither WAIT nor PUBLISH a
// write that waits for a lock, memory or another thread.
bool Dispatcher::MustDrainBefore(const Command& command) const {
  // After a move of slots, Scatter would repeat its steps before the sequencer repeats its calls.
  if (command.session == nullptr) return command.Has(kAllKeys) && !session_.multi.open;
  const bool spans = MaySpan(ScopeOf(state_, session_));
  const auto may_overtake = [&](const Command& each) {
    return each.handler != nullptr && each.Has(kPubSub) &&
           (spans || state_.shards > 1 || !PublishesOnPartition());
  };
  const auto needs_order = [&](const Command* each) {
    return each->session != nullptr &&
           (SeesOneRedis(state_, session_) || each->Has(kScripting) || may_overtake(*each) ||
            ((spans || !state_.clustered()) && MayAskAllShards(*each)));
  };
  const MultiState& multi = session_.multi;
  if (!multi.open && may_overtake(command)) return true;
  if (command.verb() != Verb::kExec)
    return !multi.open && MayAskAllShards(command) && needs_order(&command);
  // The client may have written a watched key in another partition than the transaction's.
  if (multi.watch && state_.partitions() > 1) return true;
  return std::ranges::any_of(multi.queued, needs_order, &QueuedCommand::command);
}

// The only leader of one Redis publishes. That puts all messages in one order, and behind the
// writes that the client sent before.
bool Dispatcher::PublishesOnPartition() const {
  return SeesOneRedis(state_, session_) && state_.partitions() == 1 &&
         (replies_.forwarded_bytes() != 0 || !context_.services.channels.IsMaster());
}

// Takes back the reply at `begin`, and holds the session until the command may run again. A
// listener may have got a message behind that reply.
bool Dispatcher::RetractIfNoMemory(const Command& command, size_t begin) {
  OutputQueue& queue = replies_.queue();
  if (queue.waits() || session_.subscriptions.any() || session_.tracking.tracker ||
      session_.modes.monitors)
    return false;
  const size_t bytes = queue.buffer().size() - begin;
  if (!IsRepeatableRead(command) || replies_.MayKeep(bytes)) return false;
  if (!replies_.AwaitTurn(bytes, [this] { status_.Release(Hold::kReplyMemory); })) return false;
  queue.Retract(begin);
  status_.Add(Hold::kReplyMemory);
  return true;
}

DispatchOutcome Dispatcher::Postpone() {
  auto& count = context_.stats.counters().commands;
  count.Set(count.get() - 1);  // It will run again.
  replies_.Audit(nullptr);
  return DispatchOutcome::kPostponed;
}

inline DispatchOutcome Dispatcher::Run(const PreparedCommand& prepared) {
  const Command& command = *prepared.command;
  context_.stats.counters().commands.Add();
  const std::string& out = replies_.queue().buffer();
  const size_t begin = out.size();
  const int64_t sent_before = session_.info.sent_bytes;

  const bool on_partition =
      command.session == nullptr || (command.handler != nullptr && PublishesOnPartition());
  DispatchOutcome outcome = DispatchOutcome::kRan;
  if (on_partition) {
    const size_t queued_before = replies_.queue().size();
    outcome = keys_.Run(prepared);
    if (outcome == DispatchOutcome::kPostponed) [[unlikely]]
      return Postpone();
    const size_t bytes = replies_.queue().size() - queued_before +
                         static_cast<size_t>(session_.info.sent_bytes - sent_before);
    if (context_.stats.IsNotableReply(bytes) && outcome == DispatchOutcome::kRan) [[unlikely]] {
      if (session_.info.sent_bytes == sent_before && RetractIfNoMemory(command, begin))
        return Postpone();
      if (context_.stats.IsLargeReply(bytes))
        context_.stats.OnLarge(kLargeReplyLog, command, prepared.parsed.args, bytes, session_);
    }
  } else {
    if (command.Has(kAllKeys)) keys_.NoteSubmittedToAll(command);
    session_commands_.Run(command, prepared.parsed.args);
  }

  // CLIENT CACHING applies to the next command, or to a whole transaction.
  if (session_.tracking.caching && !session_.multi.open && !command.Has(kKeepsCaching)) [[unlikely]]
    session_.tracking.caching.reset();
  // Replies counts the failures that arrive later. A large value that has partly left already has
  // its rest at `begin`.
  if (outcome == DispatchOutcome::kRan && out.size() > begin && resp::IsError({&out[begin], 1}) &&
      session_.info.sent_bytes == sent_before) [[unlikely]]
    replies_.CountFailure(command, std::string_view(out).substr(begin));
  return outcome;
}

DispatchOutcome Dispatcher::Enqueue(const Command& command, Args args) {
  if (const std::string_view error = RefusalToQueue(command, args); !error.empty()) {
    Reject(&command, error);
    return DispatchOutcome::kRejected;
  }
  MultiState& multi = session_.multi;
  if (multi.failed) [[unlikely]] {  // EXEC will run nothing.
    replies_.writer().Simple("QUEUED");
    replies_.Finish();
    return DispatchOutcome::kQueued;
  }
  const size_t bytes = QueuedBytes(args);
  if (const base::Grant grant = AskToQueue(bytes); grant != base::Grant::kYes) [[unlikely]] {
    const auto resume = [this] { status_.Release(Hold::kRequestMemory); };
    if (grant == base::Grant::kLater && replies_.retry().Wait(/*wanted_bytes=*/1, resume)) {
      status_.Add(Hold::kRequestMemory);
      return DispatchOutcome::kPostponed;
    }
    // Other transactions may be waiting for this memory.
    multi.queued = std::vector<QueuedCommand>();
    multi.queued_bytes = 0;
    Reject(&command, kNoMemoryForTransactionError);
    return DispatchOutcome::kRejected;
  }
  multi.queued.push_back({&command, base::PackedStrings(args)});
  if (command.verb() == Verb::kRunDigest) {
    if (const auto script = context_.services.scripts.shared().library.FindEntry(args[1]))
      multi.script_pins.push_back(script->pin);
  }
  multi.queued_bytes += bytes;
  replies_.writer().Simple("QUEUED");
  replies_.Finish();
  return DispatchOutcome::kQueued;
}

// EXEC makes a step of each command, and may copy the queue, for example to forward it. A large
// request has reserved its copies.
base::Grant Dispatcher::AskToQueue(size_t bytes) const {
  const size_t queued_bytes = session_.multi.queued_bytes;
  const size_t total_bytes = queued_bytes + bytes;
  if (total_bytes / base::kUnreservedBytes == queued_bytes / base::kUnreservedBytes)
    return base::Grant::kYes;
  const size_t needed = queued_bytes + session_.multi.queued.size() * sizeof(PartitionCall::Step);
  if (base::MayAllocate(state_.memory, base::MemoryUse::kWork, needed)) return base::Grant::kYes;
  return state_.memory.AwaitRoom(base::MemoryUse::kWork, needed, /*held_bytes=*/queued_bytes);
}

std::string_view Dispatcher::RefusalToQueue(const Command& command, Args args) {
  if ((command.flags & kNoMulti) != 0) return "ERR Command not allowed inside a transaction";
  if ((command.flags & kAllKeys) != 0 && state_.partitions() > 1 &&
      !MaySpan(ScopeOf(state_, session_)))
    return "ERR A transaction runs in one partition, and this command needs all of them";
  const bool may_grow = command.Has(kGrows) || (IsScript(command) && command.Has(kMayWrite));
  if (may_grow && (context_.hosts.OutOfMemory() || state_.counters.shards_full != 0))
    return kOutOfMemoryError;
  if (command.handler == nullptr) return {};
  Destination to;
  if (const std::string_view error = keys_.Locate(command, args, to); !error.empty()) return error;
  // A leader on another shard or node is not asked until EXEC.
  PartitionHost* host = (command.flags & kWrite) != 0 ? context_.hosts.Find(to.partition) : nullptr;
  if (host == nullptr) return {};
  return RefusalText(
      host->partition().Admit(command, session_.modes.readonly, state_.time.monotonic_ms));
}

void Dispatcher::ShowToMonitors(const PreparedCommand& prepared) {
  const ClientOrigin& origin = session_.origin;
  context_.services.clients.ShowToMonitors(
      *prepared.command, prepared.parsed.args, session_.database,
      origin.unix_socket ? "unix:" + state_.settings->unixsocket : origin.address);
}

}  // namespace server
