#include "server/client/transaction.h"

#include <algorithm>
#include <cstring>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/large_string.h"
#include "resp/memory_errors.h"
#include "resp/reply_size.h"
#include "server/api/rerouting.h"
#include "server/call/access.h"
#include "server/client/transaction_plan.h"
#include "server/client/user_checks.h"
#include "server/commands/session/session_transaction.h"
#include "server/partition/execution/partition_call.h"
#include "server/transaction/pipelines/command_list.h"

namespace server {
namespace {

// Stands for a session command in the partition's array. SUBSCRIBE may have no reply or several.
constexpr std::string_view kPlaceholder = ":0\r\n";

// The reply is null if a watched key has changed.
bool HasRun(const Outcome& outcome) { return !outcome.is_error() && !resp::IsNull(outcome.reply); }

// It may outlive its session, so it checks `alive_` before it uses a reference to that.
class Transaction final : public TransactionSession,
                          public std::enable_shared_from_this<Transaction> {
 public:
  Transaction(const SessionContext& context, SessionStatus& status, Dispatcher& dispatcher,
              SessionCall& call, TransactionPlan plan);
  // The keys stay watched until the transaction has run, perhaps on another thread.
  ~Transaction() override {
    if (watch_) watch_->abandoned.store(true);
  }

  void Begin(std::string_view error, resp::Writer& reply);

  // TransactionSession
  bool Take(size_t step, const base::PackedStrings& args, resp::Writer& reply) override;
  void Complete(Request& request) const override;
  bool MayRepeat(size_t step) const override;
  bool SelectsDatabase(size_t step) const override {
    return plan_[step].command->verb() == Verb::kSelect;
  }
  void Rewind() override {
    if (alive_) session_.database = database_before_;
  }

 private:
  enum class Steps { kFirst, kRest };

  bool WatchedChanged(Partition& partition) const;
  void EndWatches();
  void OnKeysWatched();
  void CheckAdmission(std::function<void()> proceed);
  void CheckWatchesAtLeaders(const std::function<void()>& proceed);
  void RunInSession(size_t next, Steps steps, const std::function<void()>& done);
  void RunQuery(size_t step, Replies::Answer done);
  PartitionCall MakeCall();
  void RunOnPartition();
  void OnReply(Outcome outcome);
  void EndWithArray();
  void End(std::string reply, Outcome::Status status = Outcome::Status::kReplied);

  const SessionContext& context_;
  const base::Lifetime::Token alive_;
  Session& session_;
  SessionStatus& status_;
  Dispatcher& dispatcher_;
  const Command& exec_;
  TransactionPlan plan_;
  const ScriptPins script_pins_;
  const std::shared_ptr<WatchState> watch_;
  const std::vector<WatchedKey> watched_;
  const std::optional<bool> caching_;
  const discovery::SlotEpoch slot_epoch_;  // Under which the plan was routed.
  const int database_before_;
  int database_after_ = 0;
  std::map<size_t, int> query_databases_;  // By step, because a later SELECT may run earlier.
  size_t query_bytes_ = 0;                 // Of the replies to queries.
  base::Reservation copy_memory_{context_.state.memory, base::MemoryUse::kWork};  // For them.

  bool holds_ = false;
  bool suspended_ = false;  // The next reply continues RunInSession.
  size_t missing_ = 0;      // Outstanding replies: first to WATCH, later to interleaved commands.
  std::vector<std::optional<std::string>> replies_;  // To the session commands, by step.
  std::optional<std::string> array_;  // The partition's reply, while others are outstanding.
  OnOutcome answer_;
};

Transaction::Transaction(const SessionContext& context, SessionStatus& status,
                         Dispatcher& dispatcher, SessionCall& call, TransactionPlan plan)
    : context_(context),
      alive_(status.lifetime().token()),
      session_(call.session),
      status_(status),
      dispatcher_(dispatcher),
      exec_(call.command),
      plan_(std::move(plan)),
      script_pins_(std::exchange(session_.multi.script_pins, {})),
      watch_(std::exchange(session_.multi.watch, nullptr)),
      watched_(std::exchange(session_.multi.watched, {})),
      caching_(session_.tracking.caching),
      slot_epoch_(context.state.partition_map.EpochOf(plan_.destination().partition)),
      database_before_(session_.database),
      replies_(plan_.uses_session() ? plan_.size() : 0) {
  session_.multi.Discard();
}

void Transaction::Begin(std::string_view error, resp::Writer& reply) {
  const bool has_changed = watch_ && watch_->dirty.load(std::memory_order_acquire);
  if (!error.empty() || has_changed) {
    EndWatches();
    return error.empty() ? reply.NullArray() : reply.Error(error);
  }

  answer_ = session_.DeferOutcome();
  for (const WatchedKey& key : watched_) {
    if (!key.state || !key.state->reply.empty()) continue;
    ++missing_;
    key.state->on_reply = [self = shared_from_this()] {
      if (--self->missing_ > 0) return;
      // The reply may come while the forwarder resubmits the pipeline. EXEC must stay behind it.
      self->context_.services.scheduler.Defer([self] { self->OnKeysWatched(); });
    };
  }
  holds_ = plan_.uses_session() || missing_ > 0;
  if (holds_) status_.Add(Hold::kTransaction);
  if (missing_ == 0) OnKeysWatched();
}

// A transaction that runs ends its watches at the leaders. Every other outcome must call this.
void Transaction::EndWatches() {
  for (const WatchedKey& key : watched_) {
    if (key.state) key.state->End();
  }
}

void Transaction::OnKeysWatched() {
  if (!alive_) return EndWatches();
  for (const WatchedKey& key : watched_) {
    if (!key.state || !key.state->failed) continue;
    EndWatches();
    return End(commands::ErrorReply(commands::kExecAbortError));
  }
  if (!plan_.prepares()) return RunOnPartition();
  CheckAdmission([self = shared_from_this()] {
    self->RunInSession(0, Steps::kFirst, [self] { self->RunOnPartition(); });
  });
}

bool Transaction::WatchedChanged(Partition& partition) const {
  if (!watch_) return false;
  // A watched key that is past its deadline has changed, even if it was not deleted yet.
  bool has_expired = false;
  const discovery::PartitionMap& map = partition.state().map();
  for (const WatchedKey& key : watched_) {
    // The replica that watches a moved key may not know yet that it has lost it.
    if (key.partition != map.OwnerOf(key.key)) return true;
    has_expired = partition.execution().ExpireIfDue(key.database, key.key) || has_expired;
  }
  return has_expired || watch_->dirty.load(std::memory_order_acquire);
}

// Asks whether the partition would run the transaction, before the session changes anything.
void Transaction::CheckAdmission(std::function<void()> proceed) {
  if (Forwards(context_.state, session_)) return CheckWatchesAtLeaders(proceed);
  Deferred check;
  check.command = plan_.Strictest();
  check.slot = plan_.destination().slot;
  check.caller.encrypted = session_.origin.encrypted;
  check.run = [self = shared_from_this(), version = session_.resp_version](Partition& on,
                                                                           std::string& out) {
    resp::Writer reply(out, version);
    self->WatchedChanged(on) ? reply.NullArray() : reply.Ok();
    return Gate{};
  };
  check.answer = [self = shared_from_this(), proceed = std::move(proceed)](const Outcome& outcome) {
    if (!HasRun(outcome)) return self->OnReply(outcome);
    proceed();
  };
  SubmitToSlot(context_.services, check);
}

void Transaction::CheckWatchesAtLeaders(const std::function<void()>& proceed) {
  const auto failure = std::make_shared<std::optional<Outcome>>();
  const Outcome changed = Outcome::Replied(commands::NullArrayReply(session_.resp_version));
  const auto arrived = [self = shared_from_this(), failure, proceed] {
    if (--self->missing_ > 0) return;
    if (!*failure) return proceed();
    self->OnReply(std::move(**failure));
  };
  missing_ = 1;  // There may be no watch to check.
  for (const WatchedKey& key : watched_) {
    if (!key.state) continue;
    if (WatchTokenIn(key.state->reply) == 0) *failure = changed;
    if (*failure) break;
    PartitionCall question;
    question.caller.client = session_.id;
    question.steps.push_back(WatchStep(key.database, key.key, {WatchTokenIn(key.state->reply)}));
    Deferred check = DeferredOf(std::move(question), /*slot=*/0);
    check.caller.forwards = true;
    check.answer = [&scheduler = context_.services.scheduler, failure, changed,
                    arrived](const Outcome& outcome) {
      if (WatchTokenIn(outcome.reply) == 0) *failure = outcome.is_error() ? outcome : changed;
      scheduler.Defer(arrived);  // See Begin.
    };
    ++missing_;
    SubmitToKey(context_.services, key.key, check);
  }
  arrived();
}

// Runs one command at a time, because each may depend on the one before.
void Transaction::RunInSession(size_t next, Steps steps, const std::function<void()>& done) {
  while (next < plan_.size()) {
    if (!alive_) return EndWatches();
    const size_t i = next++;
    if (!plan_.IsInSession(i) || replies_[i]) continue;
    if (steps == Steps::kFirst && !plan_.RunsFirst(i)) continue;
    Replies::Answer on_reply = [self = shared_from_this(), i, steps, done](std::string reply) {
      self->replies_[i] = std::move(reply);
      if (std::exchange(self->suspended_, false)) self->RunInSession(i + 1, steps, done);
    };
    if (IsQuery(plan_[i])) {
      query_databases_.try_emplace(i, session_.database);
      RunQuery(i, std::move(on_reply));
    } else {
      dispatcher_.session_commands().RunQueued(plan_[i], on_reply);
    }
    suspended_ = !replies_[i];
    if (suspended_) return;
  }
  done();
}

void Transaction::RunQuery(size_t step, Replies::Answer done) {
  // It is no OOM error, after which a client would read on from a cursor that has advanced.
  static constexpr std::string_view kNoMemoryForRows =
      "-ERR The transaction lacks the memory for these rows: run the query again\r\n";
  const auto keep = [self = shared_from_this(), done = std::move(done)](std::string reply) {
    const bool is_small = reply.size() <= resp::kShortReplyBytes ||
                          self->query_bytes_ + reply.size() <= base::kUnreservedBytes;
    if (!is_small && !self->copy_memory_.Grow(reply.size()))
      std::string(kNoMemoryForRows).swap(reply);
    self->query_bytes_ += reply.size();
    done(std::move(reply));
  };
  const int database = std::exchange(session_.database, query_databases_.at(step));
  dispatcher_.session_commands().RunQueued(plan_[step], keep);
  session_.database = database;
}

// Moves the arguments of the commands on keys into the call.
PartitionCall Transaction::MakeCall() {
  PartitionCall call;
  call.transaction = true;
  // Only a held session stays as it is while the call waits.
  if (plan_.interleaved() && plan_.uses_session()) call.session = shared_from_this();
  call.steps.resize(plan_.size());
  const int database = session_.database;
  for (size_t i = 0; i < plan_.size(); ++i) {
    QueuedCommand& queued = plan_[i];
    if (plan_.IsInSession(i)) {
      call.steps[i].reply = kPlaceholder;
      if (IsQuery(queued)) query_databases_.try_emplace(i, session_.database);
      // Later steps need the database now. The session gets it once the transaction has run.
      if (!plan_.interleaved() && queued.command->verb() == Verb::kSelect) {
        dispatcher_.session_commands().RunQueued(
            queued, [&](std::string reply) { replies_[i] = std::move(reply); });
      }
      continue;
    }
    const std::string error =
        call.session ? "" : RefusalInExec(context_, session_, *queued.command, queued.args);
    if (error.empty()) {
      call.steps[i] = {queued.command, std::move(queued.args), session_.database, {}};
    } else {
      call.steps[i].reply = commands::ErrorReply(error);
    }
  }
  database_after_ = std::exchange(session_.database, database);
  for (const WatchedKey& key : watched_) {
    if (key.state)
      call.steps.push_back(WatchStep(key.database, key.key, {WatchTokenIn(key.state->reply)}));
  }
  return call;
}

void Transaction::RunOnPartition() {
  if (!alive_) return EndWatches();
  if (!plan_.has_keys() && watched_.empty()) {
    return RunInSession(0, Steps::kRest, [self = shared_from_this()] {
      std::string reply;
      resp::Writer(reply, 2).Array(self->plan_.size());
      reply.reserve(reply.size() + self->query_bytes_);
      for (const auto& each : self->replies_) reply += *each;
      self->End(std::move(reply));
    });
  }

  PartitionCall call = MakeCall();
  const Command* strictest = call.strictest();  // Null if the user may run no step on keys.
  // A leader refuses a call without commands. Watches are steps, and it must still check them.
  if (strictest == nullptr && watched_.empty()) {
    std::string reply;
    resp::Writer(reply, 2).Array(call.steps.size());
    for (const PartitionCall::Step& step : call.steps) reply += step.reply;
    return OnReply({Outcome::Status::kReplied, std::move(reply)});
  }
  Destination to = plan_.destination();
  to.spans = to.spans && strictest != nullptr;
  if (strictest == nullptr) strictest = &exec_;
  // Only the leader that watches a key knows whether it has changed.
  const bool stale =
      dispatcher_.keys().MayReadStale(*strictest) &&
      std::ranges::none_of(watched_, [](const WatchedKey& key) { return key.state != nullptr; });
  const ShardState& state = context_.state;
  Caller caller = CallerOf(state, session_, stale);
  const std::optional<bool>& queued_caching = session_.tracking.caching;
  caller.tracker = session_.tracking.ForReads(queued_caching ? queued_caching : caching_);
  caller.slot_epoch = slot_epoch_;
  SetCaller(call, std::move(caller), !watch_ && MaySpan(ScopeOf(state, session_)));
  Deferred deferred = DeferredOf(std::move(call), to.slot);
  deferred.command = strictest;
  if (watch_) {
    // The keys are watched on this node, so the call must not be forwarded.
    deferred.local_call = std::exchange(deferred.call, nullptr);
    deferred.run = [self = shared_from_this(), own = deferred.local_call](Partition& on,
                                                                          std::string& out) {
      if (!self->WatchedChanged(on)) return RunPlainly(*own, on, out);
      resp::Writer(out, own->caller.resp_version).NullArray();
      return Gate{};
    };
  }
  deferred.answer = [self = shared_from_this()](Outcome outcome) {
    self->OnReply(std::move(outcome));
  };
  dispatcher_.keys().Submit(to, std::move(deferred));
}

// If the client closes its own connection, the commands on keys still run to the end.
bool Transaction::Take(size_t step, const base::PackedStrings& args, resp::Writer& reply) {
  if (!plan_.IsInSession(step)) {
    if (!alive_) return false;
    const std::string error = RefusalInExec(context_, session_, *plan_[step].command, args);
    if (!error.empty()) reply.Error(error);
    return !error.empty();
  }
  reply.Raw(kPlaceholder);
  if (!alive_) return true;
  ++missing_;
  dispatcher_.session_commands().RunQueued(plan_[step],
                                           [self = shared_from_this(), step](std::string own) {
                                             self->replies_[step] = std::move(own);
                                             if (--self->missing_ == 0 && self->array_)
                                               self->EndWithArray();
                                           });
  reply.set_version(session_.resp_version);
  return true;
}

// Such as SELECT, PING, UNWATCH, INFO and CLIENT SETNAME. A command that runs while the node loads
// asks no partition.
bool Transaction::MayRepeat(size_t step) const {
  if (!plan_.IsInSession(step)) return true;
  const Command& command = *plan_[step].command;
  if (command.Has(kAdmin | kNoAuth | kOwnConnection | kPubSub | kWrite)) return false;
  return command.Has(kFast) || (command.Has(kLoading) && command.Has(kRevealsNoData | kConnection));
}

void Transaction::Complete(Request& request) const {
  if (!alive_) return;
  request.database = session_.database;
  request.caller.touches = !session_.modes.no_touch;
  request.caller.tracker = session_.tracking.ForReads(session_.tracking.caching);
  request.caller.rights = session_.login.rights;
}

void Transaction::OnReply(Outcome outcome) {
  std::string& reply = outcome.reply;
  const bool has_run = HasRun(outcome);
  if (!has_run) EndWatches();
  if (!alive_) return;
  if (!has_run) {
    // Without session commands the session was not held, and a later SELECT may have run.
    if (!plan_.interleaved() && plan_.uses_session()) session_.database = database_before_;
    return End(outcome.is_error() ? ExecAbortReply(outcome) : std::move(reply), outcome.status);
  }
  if (!plan_.uses_session()) return End(std::move(reply));
  array_ = std::move(reply);
  if (!plan_.interleaved()) {
    session_.database = database_after_;
    RunInSession(0, Steps::kRest, [self = shared_from_this()] { self->EndWithArray(); });
  } else if (missing_ == 0) {
    EndWithArray();
  }
}

// Replaces the placeholders in the partition's reply. A large one may not fit twice, so it moves to
// the end of its own buffer, and the result is written in front of it.
void Transaction::EndWithArray() {
  std::string reply = std::move(*array_);
  size_t added_bytes = 0;
  for (const std::optional<std::string>& own : replies_) added_bytes += own ? own->size() : 0;
  base::MakeRoom(reply, reply.size() + added_bytes);
  reply.insert(0, added_bytes, '\0');
  std::string_view rest = std::string_view(reply).substr(added_bytes);
  size_t written = 0;
  const auto put = [&](std::string_view part, size_t replaced_bytes) {
    std::memmove(reply.data() + written, part.data(), part.size());
    written += part.size();
    rest.remove_prefix(replaced_bytes);
  };
  const size_t header_bytes = rest.find('\n') + 1;
  put(rest.substr(0, header_bytes), header_bytes);
  for (size_t i = 0; i < plan_.size(); ++i) {
    const size_t size = resp::ReplySize(rest);
    put(plan_.IsInSession(i) ? std::string_view(*replies_[i]) : rest.substr(0, size), size);
  }
  reply.resize(written);
  End(std::move(reply));
}

void Transaction::End(std::string reply, Outcome::Status status) {
  if (alive_ && holds_) {
    session_.tracking.caching.reset();  // A queued CLIENT CACHING ends with its transaction.
    status_.Release(Hold::kTransaction);
  }
  answer_({status, std::move(reply)});
}

// The user's rights may have changed since the commands were queued.
bool IsStillAllowed(const Session& session, const std::vector<QueuedCommand>& commands) {
  const acl::User* user = session.login.rights.get();
  return user == nullptr || std::ranges::all_of(commands, [user](const QueuedCommand& queued) {
           return CheckAccess(*user, *queued.command, queued.args.views()).denied ==
                  acl::Denied::kNo;
         });
}

}  // namespace

void RunTransaction(const SessionContext& context, SessionStatus& status, Dispatcher& dispatcher,
                    SessionCall& call) {
  Session& session = call.session;
  MultiState& multi = session.multi;
  TransactionPlan plan(context.state, std::exchange(multi.queued, {}),
                       context.state.clustered() && dispatcher.PublishesOnPartition());
  const std::string_view error =
      plan.Route(dispatcher.keys(), ScopeOf(context.state, session), multi.watched);
  if (error.empty() && multi.watched.empty() && IsStillAllowed(session, plan.commands()) &&
      dispatcher.keys().TryTransaction(call.command, plan.destination(), plan.commands())) {
    dispatcher.session_commands().OnAnswered();
    multi.queued = std::move(plan.commands());
    ClearForReuse(multi.queued);
    return multi.Discard();
  }
  std::make_shared<Transaction>(context, status, dispatcher, call, std::move(plan))
      ->Begin(error, call.reply);
}

}  // namespace server
