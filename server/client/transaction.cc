// EXEC. WATCH is in watch.cc.
//
// All keys of a transaction lie in one partition: its commands run there without interruption, and
// their effects form one log entry. Other commands (SELECT, CONFIG SET, INFO) run in the session.
// If the session is on the only thread of a server without a cluster, they run in their place.
// Otherwise the commands on keys would have to wait for another thread or node in their middle.
// Therefore all that precedes them, and may matter to them, runs before the first of them, and the
// rest after the last one.
#include <algorithm>
#include <cassert>

#include "resp/reply_size.h"
#include "server/call/replies.h"
#include "server/call/ticks.h"
#include "server/client/connection.h"
#include "server/commands/session/session_call.h"
#include "server/commands/session/session_transaction.h"
#include "server/node/node.h"
#include "server/partition/errors.h"
#include "server/partition/partition_call.h"
#include "server/shard/shard.h"

namespace server {
namespace {

// Stands for a session command in the partition's array. SUBSCRIBE may have no reply or several.
constexpr std::string_view kPlaceholder = ":0\r\n";

// PUBLISH: where the commands on keys run, if there are any.
bool RunsAnywhere(const Command& command) {
  return command.session != nullptr && command.keys.first == 0;
}

bool IsOnKeys(const QueuedCommand& queued) {
  return queued.command->handler != nullptr && !RunsAnywhere(*queued.command);
}

// Commands on keys that follow it may need what it does.
bool Prepares(const Command& command) {
  constexpr std::string_view kNames[] = {
      "acl|deluser",     "acl|load",   "acl|setuser", "auth",  "client|caching", "client|no-touch",
      "client|tracking", "config|set", "debug",       "hello", "script|flush",   "script|load"};
  return (command.flags & kWrite) != 0 ||
         std::ranges::find(kNames, command.name) != std::end(kNames);
}

// Redis answers EXEC with these as they are (cluster.c, clusterRedirectClient): clients of a
// cluster send the transaction again, elsewhere or later. UNCERTAIN does not say that nothing has
// run.
bool IsForClusterClients(std::string_view error) {
  constexpr std::string_view kCodes[] = {"MOVED", "ASK", "CLUSTERDOWN", "TRYAGAIN", "UNCERTAIN"};
  return std::ranges::find(kCodes, error.substr(0, error.find(' '))) != std::end(kCodes);
}

// The answer to EXEC when the partition has refused all of it with `reply`.
std::string AbortReply(std::string_view reply) {
  std::string_view error = reply.substr(1, reply.size() - 3);
  if (IsForClusterClients(error)) return std::string(reply);
  if (error.starts_with("ERR ")) error.remove_prefix(4);
  return commands::ErrorReply("EXECABORT Transaction discarded because of: " + std::string(error));
}

}  // namespace

class Connection::Transaction final : public TransactionSession,
                                      public std::enable_shared_from_this<Transaction> {
 public:
  Transaction(Connection& connection, const Command& exec);
  // Until the transaction has run, perhaps on another thread, its keys stay watched.
  ~Transaction() override {
    if (watch_) watch_->abandoned.store(true);
  }

  // True: it cannot run, and `reply` says so.
  bool IsRefused(resp::Writer& reply);
  void Begin(std::function<void(std::string)> answer);

  // TransactionSession
  bool Take(size_t step, const std::vector<std::string>& args, resp::Writer& reply) override;
  void Complete(Request& request) const override;

 private:
  bool IsInSession(size_t step) const {
    const QueuedCommand& queued = commands_[step];
    return queued.command->handler == nullptr || (RunsAnywhere(*queued.command) && !has_keys_);
  }
  size_t CountBefore() const;
  bool WatchedChanged(Partition& partition) const;
  void Start();
  void Check(std::function<void()> proceed);
  void RunInSession(size_t next, size_t end, std::function<void()> done);
  void RunOnPartition();
  void FillSteps(Connection& connection);
  void OnReply(std::string reply);
  void EndWith(const std::string& array);
  void End(std::string reply);

  Shard& shard_;
  const std::shared_ptr<Connection*> self_;  // Null inside once the client has left.
  const Command& exec_;
  std::vector<QueuedCommand> commands_;  // Those on keys give their arguments away.
  const std::shared_ptr<WatchState> watch_;
  const std::vector<WatchedKey> watched_;
  const std::optional<bool> caching_;
  const int database_;
  Destination to_;
  bool has_keys_ = false;
  bool in_session_ = false;  // Some of the commands run there.
  bool in_place_ = false;
  bool holds_ = false;  // What the client has sent behind EXEC waits.
  bool ended_ = false;
  bool waits_ = false;  // RunInSession goes on with the next reply.
  size_t missing_ = 0;  // Replies that come later: of WATCH, then of commands in their place.
  int database_after_ = 0;
  PartitionCall call_;
  std::vector<std::optional<std::string>> replies_;  // Of the session's commands.
  std::function<void()> proceed_;
  std::function<void(std::string)> answer_;
};

Connection::Transaction::Transaction(Connection& connection, const Command& exec)
    : shard_(connection.shard_),
      self_(connection.self_),
      exec_(exec),
      commands_(std::exchange(connection.queued, {})),
      watch_(std::exchange(connection.watch, nullptr)),
      watched_(std::exchange(connection.watched, {})),
      caching_(connection.caching),
      database_(connection.database),
      has_keys_(std::ranges::any_of(commands_, IsOnKeys)) {
  for (size_t i = 0; i < commands_.size(); ++i) in_session_ = in_session_ || IsInSession(i);
  if (in_session_) replies_.resize(commands_.size());
  const auto is_migrate = [](const QueuedCommand& queued) {
    return queued.command->handler == nullptr && (queued.command->flags & kMovableKeys) != 0;
  };
  // MIGRATE waits for another server.
  in_place_ = !shard_.topology()->cluster_enabled && shard_.shards() == 1 &&
              std::ranges::none_of(commands_, is_migrate);
}

bool Connection::Transaction::IsRefused(resp::Writer& reply) {
  const Connection& connection = **self_;
  if (!connection.RouteQueue(commands_, reply, to_)) return true;
  if (!connection.RouteWatched(watched_, reply, to_)) return true;
  if (!watch_ || !watch_->dirty.load(std::memory_order_acquire)) return false;
  reply.NullArray();
  return true;
}

void Connection::Transaction::Begin(std::function<void(std::string)> answer) {
  answer_ = std::move(answer);
  for (const WatchedKey& key : watched_) {
    if (!key.state || !key.state->reply.empty()) continue;
    ++missing_;
    key.state->on_reply = [self = shared_from_this()] {
      if (--self->missing_ == 0) self->Start();
    };
  }
  const bool waits = in_session_ || missing_ > 0;
  if (missing_ == 0) Start();
  if (ended_ || !waits || *self_ == nullptr) return;
  holds_ = (*self_)->held_ = true;
}

// How many of the first commands run before those on keys, where they cannot run in their place.
size_t Connection::Transaction::CountBefore() const {
  if (in_place_ || !has_keys_) return 0;
  size_t count = 0;
  for (size_t i = 0; i < commands_.size() && IsInSession(i); ++i) {
    if (Prepares(*commands_[i].command)) count = i + 1;
  }
  return count;
}

void Connection::Transaction::Start() {
  if (*self_ == nullptr) return;
  for (const WatchedKey& key : watched_) {
    if (!key.state || !key.state->reply.starts_with('-')) continue;
    return End(commands::ErrorReply(commands::kExecAbortError));
  }
  const size_t before = CountBefore();
  if (before == 0) return RunOnPartition();
  Check([self = shared_from_this(), before] {
    self->RunInSession(0, before, [self] { self->RunOnPartition(); });
  });
}

bool Connection::Transaction::WatchedChanged(Partition& partition) const {
  if (!watch_) return false;
  // A watched key whose time has come has changed, whether or not somebody looked.
  bool has_expired = false;
  for (const WatchedKey& key : watched_) {
    has_expired = partition.execution().ExpireIfDue(key.database, key.key) || has_expired;
  }
  return has_expired || watch_->dirty.load(std::memory_order_acquire);
}

// Before the session changes anything: would the partition run the transaction now?
void Connection::Transaction::Check(std::function<void()> proceed) {
  if ((*self_)->Forwards()) return proceed();
  for (const QueuedCommand& queued : commands_) {
    if (IsOnKeys(queued)) call_.steps.push_back({queued.command, {}, 0, {}});
  }
  Deferred check;
  check.command = call_.strictest();
  call_.steps.clear();
  check.slot = to_.slot;
  check.encrypted = (*self_)->encrypted;
  check.run = [self = shared_from_this()](Partition& on, std::string& out) {
    resp::Writer reply(out, 2);
    self->WatchedChanged(on) ? reply.NullArray() : reply.Ok();
    return Gate{};
  };
  check.answer = [self = shared_from_this(),
                  proceed = std::move(proceed)](const std::string& reply) {
    if (*self->self_ == nullptr) return;
    reply == "+OK\r\n" ? proceed() : self->OnReply(reply);
  };
  shard_.OnPartition(to_.partition, std::move(check));
}

// One after another: a later one may depend on what an earlier one has changed.
void Connection::Transaction::RunInSession(size_t next, size_t end, std::function<void()> done) {
  while (next < end) {
    if (*self_ == nullptr) return;
    const size_t i = next++;
    if (!IsInSession(i) || replies_[i]) continue;
    (*self_)->RunQueuedInSession(
        commands_[i], [self = shared_from_this(), i, next, end, done](std::string reply) {
          self->replies_[i] = std::move(reply);
          if (std::exchange(self->waits_, false)) self->RunInSession(next, end, done);
        });
    if (replies_[i]) continue;
    waits_ = true;
    return;
  }
  done();
}

void Connection::Transaction::FillSteps(Connection& connection) {
  call_.transaction = true;
  call_.resp_version = connection.resp_version;
  call_.any_slot = connection.Forwards();
  call_.client = connection.id;
  const std::optional<bool> caching = std::exchange(connection.caching, caching_);
  call_.tracker = connection.TrackerNow();
  connection.caching = caching;
  call_.touches = !connection.no_touch;
  connection.SetUserOf(call_);
  if (in_place_ && (in_session_ || connection.restricted)) call_.session = shared_from_this();

  call_.steps.resize(commands_.size());
  const int database = connection.database;
  for (size_t i = 0; i < commands_.size(); ++i) {
    PartitionCall::Step& step = call_.steps[i];
    QueuedCommand& queued = commands_[i];
    if (!IsInSession(i)) {
      std::string error;
      if (!in_place_ && connection.restricted)
        error = connection.RefuseInExec(*queued.command, queued.args);
      if (error.empty()) {
        step = {queued.command, std::move(queued.args), connection.database, {}};
      } else {
        step.reply = commands::ErrorReply(error);
      }
    } else if (in_place_) {
      continue;
    } else if (queued.command->name == "select") {
      // The commands behind it need to know; it counts for the session once the others have run.
      connection.RunQueuedInSession(queued, [&](std::string reply) { replies_[i] = reply; });
    }
    if (IsInSession(i)) step.reply = kPlaceholder;
  }
  database_after_ = std::exchange(connection.database, database);
  for (const WatchedKey& key : watched_) {
    if (key.state) call_.steps.push_back(WatchStep(key.database, key.key, key.state->reply));
  }
  // Only the leader that watches them knows whether keys have changed.
  const auto is_elsewhere = [](const WatchedKey& key) { return key.state != nullptr; };
  const Command* strictest = call_.strictest();
  call_.stale = connection.MayReadStale(strictest != nullptr ? *strictest : exec_) &&
                std::ranges::none_of(watched_, is_elsewhere);
}

void Connection::Transaction::RunOnPartition() {
  if (*self_ == nullptr) return;
  Connection& connection = **self_;
  if (!has_keys_ && watched_.empty()) {
    return RunInSession(0, commands_.size(), [self = shared_from_this()] {
      std::string reply;
      resp::Writer(reply, 2).Array(self->commands_.size());
      for (const auto& each : self->replies_) reply += *each;
      self->End(std::move(reply));
    });
  }
  FillSteps(connection);
  Deferred deferred = DeferredOf(std::move(call_), to_.slot);
  if (deferred.command != nullptr) {
    connection.NoteWriteElsewhere(*deferred.command, to_.partition);
  }
  if (deferred.command == nullptr) deferred.command = &exec_;
  if (watch_) {
    // What is watched is watched on this node.
    deferred.run = [self = shared_from_this(), own = std::exchange(deferred.call, nullptr)](
                       Partition& on, std::string& out) {
      if (!self->WatchedChanged(on)) return Run(*own, on, out);
      resp::Writer(out, own->resp_version).NullArray();
      return Gate{};
    };
  }
  connection.CountForwarded(deferred);
  deferred.encrypted = connection.encrypted;
  deferred.answer = [self = shared_from_this()](std::string reply) {
    self->OnReply(std::move(reply));
  };
  shard_.OnPartition(to_.partition, std::move(deferred));
}

bool Connection::Transaction::Take(size_t step, const std::vector<std::string>& args,
                                   resp::Writer& reply) {
  Connection* connection = *self_;
  if (!IsInSession(step)) {
    if (connection == nullptr || !connection->restricted) return false;
    const std::string error = connection->RefuseInExec(*commands_[step].command, args);
    if (!error.empty()) reply.Error(error);
    return !error.empty();
  }
  // A client that closes its own connection leaves a transaction that runs to its end.
  if (connection == nullptr) {
    reply.Raw(kPlaceholder);
    return true;
  }
  ++missing_;
  connection->RunQueuedInSession(commands_[step],
                                 [self = shared_from_this(), step](std::string own) {
                                   self->replies_[step] = std::move(own);
                                   if (--self->missing_ == 0 && self->proceed_)
                                     std::exchange(self->proceed_, nullptr)();
                                 });
  reply.Raw(kPlaceholder);
  reply.set_version(connection->resp_version);
  return true;
}

void Connection::Transaction::Complete(Request& request) const {
  const Connection* connection = *self_;
  if (connection == nullptr) return;
  request.database = connection->database;
  request.touches = !connection->no_touch;
  request.tracker = connection->TrackerNow();
  request.user = connection->rights.get();
}

void Connection::Transaction::OnReply(std::string reply) {
  if (*self_ == nullptr) return;
  Connection& connection = **self_;
  const bool refused = reply.starts_with('-');
  if (refused || reply == "*-1\r\n" || reply == "_\r\n") {
    // Without commands of the session, what came behind EXEC has not waited, and may be a SELECT.
    if (!in_place_ && in_session_) connection.database = database_;
    return End(refused ? AbortReply(reply) : std::move(reply));
  }
  if (in_place_ && in_session_) {
    if (missing_ == 0) return EndWith(reply);
    proceed_ = [self = shared_from_this(), reply = std::move(reply)] { self->EndWith(reply); };
    return;
  }
  if (!in_session_) return End(std::move(reply));
  connection.database = database_after_;
  RunInSession(0, commands_.size(),
               [self = shared_from_this(), reply = std::move(reply)] { self->EndWith(reply); });
}

// `array` is the partition's: what the session has answered since goes into its places.
void Connection::Transaction::EndWith(const std::string& array) {
  std::string_view rest = array;
  std::string reply(rest.substr(0, rest.find("\r\n") + 2));
  rest.remove_prefix(reply.size());
  for (size_t i = 0; i < commands_.size(); ++i) {
    const size_t size = resp::ReplySize(rest);
    reply += IsInSession(i) ? std::string_view(*replies_[i]) : rest.substr(0, size);
    rest.remove_prefix(size);
  }
  End(std::move(reply));
}

void Connection::Transaction::End(std::string reply) {
  ended_ = true;
  if (Connection* connection = *self_; connection != nullptr && holds_) {
    connection->held_ = false;
    shard_.WantsFlush(*connection);
  }
  std::exchange(answer_, nullptr)(std::move(reply));
}

// All keys of the queue must be in one KeyScope. False: the error has been replied.
bool Connection::RouteQueue(const std::vector<QueuedCommand>& commands, resp::Writer& reply,
                            Destination& to) const {
  for (const QueuedCommand& command : commands) {
    if (!IsOnKeys(command)) continue;
    const std::vector<std::string_view> views(command.args.begin(), command.args.end());
    Destination its;
    std::string error;
    if (!Route(*command.command, views, its, error)) {
      reply.Error(error);
      return false;
    }
    if (to.has_keys && its.has_keys &&
        !MayCombine(scope(), shard_.partition_map(), its.slot, to.slot)) {
      reply.Error(kCrossSlotError);
      return false;
    }
    if (!to.has_keys) to = its;
  }
  return true;
}

void Connection::Exec(SessionCall& call) {
  in_multi = false;  // First: the session's commands are not to be queued again.
  const auto transaction = std::make_shared<Transaction>(*this, call.command);
  if (!transaction->IsRefused(call.reply)) transaction->Begin(Defer());
}

// `done` gets its reply, at once or later.
void Connection::RunQueuedInSession(const QueuedCommand& command,
                                    const std::function<void(std::string)>& done) {
  const std::string error = restricted ? RefuseInExec(*command.command, command.args) : "";
  if (!error.empty()) return done(commands::ErrorReply(error));
  std::string reply;
  resp::Writer writer(reply, resp_version);
  const std::vector<std::string_view> views(command.args.begin(), command.args.end());
  SessionCall inner{*command.command, views, writer, *this, shard_};
  const auto count_and_answer = [done, &shard = shard_, row = command.command,
                                 began = ReadTicks()](std::string answer) {
    shard.OnNested(*row, ReadTicks() - began, answer);
    done(std::move(answer));
  };
  captured_ = count_and_answer;
  denies_blocking = true;
  command.command->session(inner);
  denies_blocking = false;
  const bool later = captured_ == nullptr;  // Defer took it.
  captured_ = nullptr;
  if (!later) count_and_answer(std::move(reply));
}

}  // namespace server
