// A command's way from its connection: checks in the order in which Redis makes them (server.c,
// processCommand), then to the session, to a partition of this shard, or to where its partition
// lives.
#include <algorithm>
#include <cassert>

#include "server/call/key_positions.h"
#include "server/client/connection.h"
#include "server/client/fan_out.h"
#include "server/client/key_split.h"
#include "server/commands/session/session_call.h"
#include "server/partition/errors.h"
#include "server/partition/partition_call.h"
#include "server/partition/refusals.h"
#include "server/scripting/long_scripts.h"
#include "server/shard/shard.h"

namespace server {
namespace {

using Args = std::span<const std::string_view>;

bool Is(const Command& command, std::string_view name) { return command.name == name; }

std::string UnknownCommand(Args args) {
  std::string text = "ERR unknown command '" + std::string(args[0].substr(0, 128)) +
                     "', with args beginning with: ";
  std::string shown;
  for (size_t i = 1; i < args.size() && shown.size() < 128; ++i) {
    shown += "'" + std::string(args[i].substr(0, 128 - shown.size())) + "' ";
  }
  return text + shown;
}

std::string UnknownSubcommand(Args args) {
  std::string container(args[0]);
  std::transform(container.begin(), container.end(), container.begin(),
                 [](unsigned char c) { return std::toupper(c); });
  return "ERR unknown subcommand '" + std::string(args[1].substr(0, 128)) + "'. Try " + container +
         " HELP.";
}

std::string WrongArity(const Command& command) {
  return "ERR wrong number of arguments for '" + std::string(command.name) + "' command";
}

// What runs at once inside MULTI instead of being queued.
bool RunsInsideMulti(const Command& command) {
  return Is(command, "exec") || Is(command, "discard") || Is(command, "multi") ||
         Is(command, "watch") || Is(command, "quit") || Is(command, "reset");
}

// To a client of RESP2 that listens to channels, which could not tell other replies from messages.
bool RunsWhileListening(const Command& command) {
  return Is(command, "ping") || Is(command, "quit") || Is(command, "reset") ||
         ((command.flags & kPubSub) != 0 && command.name.ends_with("subscribe"));
}

// While a script keeps the thread. WATCH would look at keys.
bool RunsWhileBusy(const Command& command) {
  return (command.flags & kAllowBusy) != 0 && !Is(command, "watch");
}

}  // namespace

bool Connection::Forwards() const { return forwards || shard_.settings().forwards(); }

KeyScope Connection::scope() const {
  if (!shard_.topology()->cluster_enabled) return KeyScope::kAll;
  return ScopeInCluster(Forwards(), shard_.partitions());
}

void Connection::Dispatch(Pending& pending) {
  if (restricted && held_ && !postponed_.empty()) [[unlikely]]
    return Postpone(pending);
  resp::Writer reply(output_.buffer(), resp_version);
  std::string error;
  pending.rejected = Refuse(pending, error);
  pending.deferred = pending.queued = false;
  if (pending.rejected) [[unlikely]] {
    if (closed()) return;
    if (pending.command != nullptr && Is(*pending.command, "exec")) {
      // A transaction whose EXEC is refused is over.
      ForgetTransaction();
      error = "EXECABORT Transaction discarded because of: " +
              (error.starts_with("ERR ") ? error.substr(4) : error);
    } else if (in_multi) {
      multi_failed = true;
    }
    const size_t begin = output_.buffer().size();
    reply.Error(error);
    shard_.CountError(std::string_view(output_.buffer()).substr(begin));
    return CloseReply(nullptr, {});
  }
  const Command& command = *pending.command;
  last_command = &command;
  if (paused && IsPaused(command, pending.parsed.args)) [[unlikely]]
    return Postpone(pending);
  if (forwarded_bytes_ != 0 && MustDrainBefore(command)) [[unlikely]] {
    draining_ = true;
    return Postpone(pending);
  }
  if (!shard_.command_names().as_in_rows()) [[unlikely]] {
    // It goes on under its own name: into the log, and maybe to other nodes.
    pending.parsed.args[0] = NameOf(command);
    pending.parsed.raw = {};
  }
  // A script is shown before the commands that it calls.
  if ((command.flags & kSkipMonitor) != 0) ShowToMonitors(pending);
  if (in_multi && !RunsInsideMulti(command)) {
    return Enqueue(pending, reply);
  }
  shard_.stats().commands.Add();
  const size_t begin = output_.buffer().size();
  if (command.session != nullptr && (command.handler == nullptr || !PublishesOnLeader())) {
    RunInSession(command, pending.parsed.args);
  } else {
    RunOnPartition(pending, reply);
  }
  // CLIENT CACHING is for the next command, or for a whole transaction.
  if (caching && !in_multi && !command.name.starts_with("client|")) [[unlikely]]
    caching.reset();
  if (pending.deferred) return;  // Its failure is counted where its reply arrives.
  const std::string& replies = output_.buffer();
  if (replies.size() > begin && replies[begin] == '-') [[unlikely]]
    shard_.CountFailure(command, std::string_view(replies).substr(begin));
}

// True: unknown, malformed or not allowed, and `error` says why, or the connection is closed.
bool Connection::Refuse(Pending& pending, std::string& error) {
  const Args args = pending.parsed.args;
  if (pending.command == nullptr) [[unlikely]] {
    // A browser that was tricked into talking to us (cross-protocol attack) must not go on.
    if (commands::EqualsIgnoreCase(args[0], "post") ||
        commands::EqualsIgnoreCase(args[0], "host:")) {
      Close();
      return true;
    }
    error = UnknownCommand(args);
    return true;
  }
  const Command*& command = pending.command;
  if (!command->subcommands.empty() && args.size() >= 2) {
    const Command* subcommand = FindSubcommand(*command, args[1]);
    if (subcommand == nullptr) {
      error = UnknownSubcommand(args);
      return true;
    }
    command = subcommand;
  }
  if (!ArityFits(*command, args.size())) {
    error = WrongArity(*command);
    return true;
  }
  if (restricted && RefuseByRights(*command, args, error)) [[unlikely]]
    return true;
  if (subscriptions.any() && resp_version == 2 && !RunsWhileListening(*command)) [[unlikely]] {
    error = "ERR Can't execute '" + std::string(command->name) +
            "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
            "context";
    return true;
  }
  constexpr uint32_t kUsesKeys = kRead | kWrite | kMayWrite;
  if (monitors && (command->flags & kUsesKeys) != 0) [[unlikely]] {
    error = "ERR Replica can't interact with the keyspace";  // Redis counts it as one.
    return true;
  }
  if (shard_.loading() && (command->flags & kLoading) == 0) [[unlikely]] {
    error = kLoadingError;
    return true;
  }
  std::optional<scripting::Kind> script = shard_.busy_with();
  if (!script && MayAskAllShards(*command)) script = shard_.NodeBusyWith();
  if (script && !RunsWhileBusy(*command)) [[unlikely]] {
    error = scripting::BusyError(*script);
    return true;
  }
  return false;
}

// What Redis says to a write when it is queued; nothing if it may be. A leader elsewhere is asked
// by EXEC.
std::string_view Connection::RefusalToQueue(const Command& command, uint32_t partition) {
  PartitionHost* host = (command.flags & kWrite) != 0 ? shard_.host(partition) : nullptr;
  if (host == nullptr) return {};
  return RefusalText(host->partition().Admit(command, readonly, shard_.monotonic_ms()));
}

void Connection::Enqueue(Pending& pending, resp::Writer& reply) {
  const Command& command = *pending.command;
  const auto refuse = [&](std::string_view error) {
    multi_failed = pending.rejected = true;
    const size_t begin = output_.buffer().size();
    reply.Error(error);
    shard_.CountError(std::string_view(output_.buffer()).substr(begin));
    CloseReply(nullptr, {});
  };
  if ((command.flags & kNoMulti) != 0)
    return refuse("ERR Command not allowed inside a transaction");
  if ((command.flags & kAllKeys) != 0 && shard_.partitions() > 1)
    return refuse("ERR A transaction runs in one partition, and this command needs all of them");
  // What waits for EXEC takes memory whatever it does later.
  if (shard_.OutOfMemory()) return refuse(kOutOfMemoryError);
  if (command.handler != nullptr) {
    Destination to;
    std::string error;
    if (!Route(command, pending.parsed.args, to, error)) return refuse(error);
    const std::string_view refusal = RefusalToQueue(command, to.partition);
    if (!refusal.empty()) return refuse(refusal);
  }
  pending.queued = pending.deferred = true;
  queued_bytes_ = queued_bytes();
  QueuedCommand queued_command{&command, {}};
  queued_command.args.reserve(pending.parsed.args.size());
  for (const std::string_view arg : pending.parsed.args) {
    queued_command.args.emplace_back(arg);
    queued_bytes_ += arg.size() + sizeof(std::string);
  }
  queued.push_back(std::move(queued_command));
  reply.Simple("QUEUED");
  CloseReply(nullptr, {});
}

void Connection::RunInSession(const Command& command, Args args) {
  resp::Writer reply(output_.buffer(), resp_version);
  SessionCall call{command, args, reply, *this, shard_};
  reply_reserved_ = false;
  command.session(call);
  if (!reply_reserved_) CloseReply(nullptr, {});
  reply_reserved_ = false;
}

// The partition that holds the command's keys. False: it cannot be told, and `error` says why.
bool Connection::Route(const Command& command, Args args, Destination& to,
                       std::string& error) const {
  to = {};
  if (!shard_.topology()->cluster_enabled) return true;
  if (shard_.settings().cluster_standalone) return ClusterServes(command, error);
  bool same = true;
  const auto visit = [&](std::string_view key) {
    const uint16_t slot = discovery::SlotOf(key);
    same = same && (!to.has_keys || MayCombine(scope(), shard_.partition_map(), slot, to.slot));
    to.slot = slot;
    to.has_keys = true;
  };
  (void)ForEachKey(command, args, visit);
  if (!same) {
    error = kCrossSlotError;
    return false;
  }
  // Where the arguments cannot be right there is no key either, and any partition will say so.
  to.partition = to.has_keys ? shard_.partition_map().PartitionOf(to.slot) : shard_.OwnPartition();
  if (!to.has_keys) to.slot = shard_.partition_map().FirstSlot(to.partition);
  return ClusterServes(command, error);
}

bool Connection::ClusterServes(const Command& command, std::string& error) const {
  if (!shard_.topology()->formed) {
    error = IsStandalone() ? kNoLeaderError : "CLUSTERDOWN Hash slot not served";
    return false;
  }
  if (!shard_.cluster_is_down()) [[likely]]
    return true;
  const bool reads = shard_.settings().cluster_allow_reads_when_down;
  if (reads && (command.flags & kWrite) == 0) return true;
  error = reads ? kClusterDownReadsOnlyError : kClusterDownError;
  if (IsStandalone()) error = kNoLeaderError;
  return false;
}

void Connection::RunOnPartition(Pending& pending, resp::Writer& reply) {
  const Command& command = *pending.command;
  const bool many = shard_.topology()->cluster_enabled;
  if ((command.flags & kAllKeys) != 0 && scope() != KeyScope::kAll)
    return RunOnAllPartitions(pending);

  Destination to;
  if (many) {
    std::string error;
    if (!Route(command, pending.parsed.args, to, error)) {
      const bool splits = error == kCrossSlotError && (command.flags & kEachKey) != 0 &&
                          shard_.settings().forwards();
      if (splits && ClusterServes(command, error)) return RunByKey(pending);
      reply.Error(error);
      return CloseReply(nullptr, {});
    }
  }
  if ((command.flags & kBlocking) != 0) return RunBlocking(pending, to.partition, to.slot);
  if ((command.flags & kNoMandatoryKeys) != 0 && !to.has_keys && scope() != KeyScope::kAll)
      [[unlikely]]
    return RunKeylessScript(pending, to);
  PartitionHost* host = shard_.host(to.partition);
  const bool stale = many && MayReadStale(command);
  if (host == nullptr || host->deferred().has_waiting() || shard_.forwards(to.partition, stale)) {
    return Forward(pending, to.partition, to.slot);
  }

  Partition& partition = host->partition();
  const Admission admission = partition.Admit(command, stale, shard_.monotonic_ms());
  switch (admission) {
    case Admission::kYes:
      break;
    case Admission::kNoLeader:
      return Forward(pending, to.partition, to.slot);
    case Admission::kMoved: {
      if (Forwards()) return Forward(pending, to.partition, to.slot);
      const std::string error = shard_.MovedError(to.slot, partition.leader(), encrypted);
      if (error.empty()) return Forward(pending, to.partition, to.slot);
      reply.Error(error);
      shard_.stats().moved.Add();
      return CloseReply(nullptr, {});
    }
    case Admission::kLoading:
      if (many) return Forward(pending, to.partition, to.slot);
      reply.Error(kLoadingError);
      return CloseReply(nullptr, {});
    case Admission::kOutOfMemory:
    case Admission::kCheckpointFailed:
    case Admission::kFewReplicas:
    case Admission::kDiskError:
      shard_.Activate(*host);  // Some keys may have been evicted all the same.
      reply.Error(RefusalText(admission));
      return CloseReply(nullptr, {});
  }
  shard_.Activate(*host);
  Request request{.command = &command,
                  .args = pending.parsed.args,
                  .raw = pending.parsed.raw,
                  .database = database,
                  .stale = stale,
                  .first_key = {},
                  .touches = !no_touch,
                  .client = id,
                  .tracker = tracker ? TrackerNow() : nullptr,
                  .user = rights.get(),
                  .any_slot = many && Forwards()};
  if (pending.has_key && pending.host == host) request.first_key = pending.first_key;
  const Gate gate = partition.Execute(request, reply);
  if (gate.index != 0 && gate.index == partition.entry().index())
    writes_.Note(to.partition, gate.index);
  CloseReply(&partition, gate);
  host->deferred().ServeBlocked();
}

// Nothing that comes behind it runs before its reply is there, so no place is kept for that:
// messages may come in between.
void Connection::RunBlocking(Pending& pending, uint32_t partition, uint16_t slot) {
  pending.deferred = true;
  NoteWriteElsewhere(*pending.command, partition);
  Deferred deferred = Defer(*pending.command, pending.parsed.args, slot);
  key_wait = deferred.wait = std::make_shared<KeyWait>();
  held_ = true;
  CountForwarded(deferred);
  SubmitBlocking(partition, deferred);
}

void Connection::SubmitBlocking(uint32_t partition, const Deferred& command) {
  Deferred deferred = command;
  deferred.answer = [self = self_, partition, command](std::string reply) {
    Connection* connection = *self;
    if (connection == nullptr || connection->closed()) return;
    if (connection->IsStandalone() && IsErrorReply(reply, kUnblockedError)) {
      // It goes on waiting at the next leader, once the partition has finished changing its role.
      return connection->shard_.AtEndOfTurn([self, partition, command] {
        if (*self != nullptr) (*self)->SubmitBlocking(partition, command);
      });
    }
    connection->held_ = false;
    connection->key_wait.reset();
    if (reply.starts_with('-')) {
      if (!connection->TranslateError(reply)) return;
      connection->shard_.CountFailure(*command.command, reply);
    }
    connection->output_.buffer() += reply;
    connection->CloseReply(nullptr, {});
    connection->shard_.WantsFlush(*connection);
  };
  shard_.OnPartition(partition, std::move(deferred));
}

// Of whoever keeps a copy of what the running command reads.
std::shared_ptr<const Tracker> Connection::TrackerNow() const {
  const bool tracks = tracking_mode == TrackingMode::kAll ||
                      caching.value_or(tracking_mode == TrackingMode::kOptOut);
  return tracker && tracker->prefixes.empty() && tracks ? tracker : nullptr;
}

Deferred Connection::Defer(const Command& command, Args args, uint16_t slot) const {
  PartitionCall call = CallOf(command, args, database, resp_version);
  call.stale = MayReadStale(command);
  if ((command.flags & kBlocking) != 0 && IsStandalone())
    call.began_ms = static_cast<int64_t>(shard_.monotonic_ms());
  call.any_slot = Forwards();
  call.client = id;
  call.tracker = TrackerNow();
  call.touches = !no_touch;
  SetUserOf(call);
  Deferred deferred = DeferredOf(std::move(call), slot);
  deferred.encrypted = encrypted;
  deferred.forwards = forwards;
  return deferred;
}

void Connection::Forward(Pending& pending, uint32_t partition, uint16_t slot) {
  pending.deferred = true;
  NoteWriteElsewhere(*pending.command, partition);
  Deferred deferred = Defer(*pending.command, pending.parsed.args, slot);
  CountForwarded(deferred);
  reply_reserved_ = false;
  deferred.answer = Defer();
  reply_reserved_ = false;
  shard_.OnPartition(partition, std::move(deferred));
}

void Connection::RunByKey(Pending& pending) {
  pending.deferred = true;
  const Command& command = *pending.command;
  std::vector<CommandPart> parts;
  std::vector<std::vector<size_t>> places;
  for (KeyPart& part : SplitKeys(command, pending.parsed.args, shard_.partition_map())) {
    NoteWriteElsewhere(command, part.partition);
    parts.push_back({part.partition, Defer(command, part.args, /*slot=*/0)});
    places.push_back(std::move(part.places));
  }
  reply_reserved_ = false;
  RunParts(shard_, std::move(parts),
           [&command, places = std::move(places),
            answer = Defer()](const std::vector<std::string>& replies) {
             answer(JoinReplies(command, places, replies));
           });
  reply_reserved_ = false;
}

void Connection::RunOnAllPartitions(Pending& pending) {
  pending.deferred = true;
  const uint32_t written = (pending.command->flags & kWrite) != 0 ? shard_.partitions() : 0;
  for (uint32_t partition = 0; partition < written; ++partition) {
    if (shard_.Leads(partition)) NoteWriteElsewhere(*pending.command, partition);
  }
  reply_reserved_ = false;
  FanOut::Run(shard_, CallOf(*pending.command, pending.parsed.args, database, resp_version),
              Defer());
  reply_reserved_ = false;
}

}  // namespace server
