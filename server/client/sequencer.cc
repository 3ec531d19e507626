#include "server/client/sequencer.h"

#include <cassert>
#include <utility>

#include "resp/memory_errors.h"
#include "resp/reply_size.h"
#include "server/api/rerouting.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/partition_call.h"
#include "server/transaction/coordinator/coordinator.h"

namespace server {
namespace {

// A longer pipeline takes several runs. That bounds the time for which one holds its locks.
constexpr size_t kRunCommandsMax = 2048;
constexpr size_t kRunBytesMax = 512 << 10;
constexpr size_t kPipelinedScriptsMax = 64;
// More plain commands are worth the wait: a run is cheaper, and bounds its replies.
constexpr size_t kPlainCallsMax = 8;

// A follower's data is of no particular moment, so such a read has no order to keep.
bool IsStaleRead(const Deferred& command) {
  return command.caller.stale && !MayChangeKeys(*command.command);
}

bool IsUndoableScript(const Deferred& command) {
  return command.call && command.call->may_span && !command.call->transaction;
}

// Lets a round of reads run again later, if their replies may not be kept.
[[gnu::cold]] void ReopenIfNoMemory(CommandRun& run, Replies& replies, size_t bytes) {
  if (run.writes() || replies.MayKeep(bytes)) return;
  for (const CommandRun::Portion& portion : run.portions()) {
    if (portion.state != CommandRun::Portion::State::kRan) return;
  }
  for (size_t i = 0; i < run.commands().size(); ++i) {
    if (!IsRepeatableRead(*run.commands()[i].command)) return;
  }
  if (replies.AwaitTurn(bytes, [] {})) run.Reopen(0);
}

Outcome CrossSlotOutcome() { return Outcome::Of(Outcome::Status::kRefused, kCrossSlotError); }

}  // namespace

bool Sequencer::orders_all() const {
  const ShardState& state = context_.state;
  return session_.modes.pipeline_order.value_or(state.settings->pipeline_order) ==
             PipelineOrder::kConnection &&
         MaySpan(ScopeOf(state, session_));
}

// Whether a reply other than these reservations is unknown, or waits for a commit.
bool Sequencer::HasEarlier(size_t own_reservations) const {
  return replies_.awaited() > own_reservations || replies_.queue().may_be_gated();
}

bool Sequencer::MayStart(const Destination& to, bool stale, size_t own_reservations) {
  if (exclusive_ > 0 || AwaitsMisrouted()) return false;
  if (to.spans) return !HasEarlier(own_reservations);
  if (stale || to.partition == partition_) return true;
  if (HasEarlier(own_reservations) && orders_all()) return false;
  partition_ = to.partition;
  return true;
}

bool Sequencer::Pass(uint32_t partition, bool stale) {
  // A discarded reply leaves no trace in the output, so its commit could not be awaited.
  if (session_.modes.reply != ReplyMode::kOn && !stale && orders_all()) return false;
  return waiting_.empty() && MayStart({.partition = partition}, stale, /*own_reservations=*/0);
}

bool Sequencer::PrefersCall(uint32_t partition) const {
  if (plain_calls_ >= kPlainCallsMax) return false;
  if (waiting_.empty())
    return exclusive_ == 0 && replies_.awaited() > 0 && (partition == partition_ || !orders_all());
  const Waiting& last = waiting_.back();
  return !last.run && !last.call.to.spans && (partition == last.call.to.partition || !orders_all());
}

inline bool Sequencer::Waiting::takes_units() const {
  return run && !begun && run->commands().size() < kRunCommandsMax &&
         run->commands().bytes() < kRunBytesMax;
}

CommandRun& Sequencer::BeginUnit(const Command& command, bool stale, size_t bytes) {
  // A command that changes the session leaves a reply behind the reservation, unless replies are
  // off. CLIENT CACHING changes it for one command.
  const Waiting* last = waiting_.empty() ? nullptr : &waiting_.back();
  const bool follows_alike = last != nullptr && last->takes_units() &&
                             last->run->options.caller.stale == stale &&
                             replies_.queue().IsLast(last->last_reservation) &&
                             session_.modes.reply == ReplyMode::kOn && !session_.tracking.tracker;
  if (!follows_alike) ReserveInRun(stale);
  CommandRun& run = *waiting_.back().run;
  run.BeginUnit(command, waiting_.back().last_reservation, replies_.TakeDiscard());
  replies_.CountForwarded(bytes + CommandRun::kBytesPerCommand);
  return run;
}

// Makes sure that the last run suits the session, and has the last reservation.
void Sequencer::ReserveInRun(bool stale) {
  const ShardState& state = context_.state;
  CommandRun::Options options{CallerOf(state, session_, stale), !stale && orders_all()};
  options.local = stale || !options.caller.any_slot;
  options.needs_receipts = SeesOneRedis(state, session_);
  options.speaks_040 = Speaks040(state);
  if (waiting_.empty() || !waiting_.back().takes_units() ||
      waiting_.back().run->options != options) {
    if (spare_.empty()) spare_.emplace_back();
    waiting_.splice(waiting_.end(), spare_);
    const RunPtr& run = waiting_.back().run = context_.coordinator.NewRun();
    run->options = std::move(options);
    run->on_round_ended = [this] { OnRoundEnded(); };
    run->memory = state.memory;
    run->owner = status_.lifetime().token();
  }
  Waiting& last = waiting_.back();
  if (last.last_reservation == 0 || !replies_.queue().IsLast(last.last_reservation)) {
    last.last_reservation = replies_.Reserve();
    replies_.Await();
    ++reserved_;
  }
}

void Sequencer::Add(const Destination& to, Deferred command) {
  const bool is_plain = command.call && !command.call->transaction &&
                        !command.command->Has(kKeyPatterns) &&
                        CommandRun::Fits(*command.command, command.bytes);
  plain_calls_ = is_plain ? plain_calls_ + 1 : 0;
  const size_t reservations = command.wait ? 0 : 1;
  WaitingCall call{to, std::move(command)};
  if (!FollowMap(call)) return call.command.answer(CrossSlotOutcome());
  if (waiting_.empty() && MayStart(call.to, IsStaleRead(call.command), reservations))
    return Start(std::move(call));
  waiting_.push_back({.call = std::move(call)});
  reserved_ += reservations;
  status_.Activate();  // EXEC may come after the replies to WATCH, and then no other event follows.
}

// Returns false if the call's keys may no longer be combined.
bool Sequencer::FollowMap(WaitingCall& call) {
  if (call.to.spans || call.command.caller.slot_epoch == map().EpochOf(call.to.partition))
    return true;
  const auto to = Reroute(context_.state, context_.hosts, session_, call.to, call.command);
  if (!to) return false;
  call.to = *to;
  if (!to->spans && MayChangeKeys(*call.command.command)) writes_.Note(to->partition, 0);
  return true;
}

void Sequencer::Send(WaitingCall call) {
  const uint32_t partition = call.to.partition;
  if (call.command.wait || !context_.state.clustered())
    return context_.services.partitions.Submit(partition, std::move(call.command));
  OnOutcome answer = std::exchange(call.command.answer, nullptr);
  Deferred attempt = call.command;
  call.command.answer = std::move(answer);
  ++sent_;
  attempt.answer = [this, alive = status_.lifetime().token(), number = ++last_sent_,
                    kept = std::make_shared<WaitingCall>(std::move(call))](Outcome outcome) {
    if (alive && outcome.status == Outcome::Status::kMisrouted)
      return OnMisrouted(number, std::move(*kept));
    if (alive && --sent_ == misrouted_.size() && !(misrouted_.empty() && waiting_.empty()))
      status_.Activate();
    kept->command.answer(std::move(outcome));
  };
  context_.services.partitions.Submit(partition, std::move(attempt));
}

// The call must count in sent_.
void Sequencer::OnMisrouted(uint64_t number, WaitingCall call) {
  if (misrouted_.empty()) {
    const auto resume = status_.lifetime().Guard([this](std::optional<Outcome> error = {}) {
      map_error_ = error && !misrouted_.empty() ? std::make_unique<Outcome>(*error) : nullptr;
      status_.Activate();
    });
    AwaitNextMap(context_.services, sent_version_, {resume, resume});
  }
  misrouted_.emplace(number, std::move(call));
  status_.Activate();
}

void Sequencer::ResendMisrouted() {
  if (exclusive_ > 0) return;  // A later script may come back too, and must stay behind them.
  if (misrouted_.size() < sent_ || (map().version() == sent_version_ && !map_error_)) return;
  auto calls = std::exchange(misrouted_, {});
  sent_ = 0;
  if (const std::unique_ptr<Outcome> error = std::move(map_error_)) {
    for (const auto& [number, call] : calls) call.command.answer(*error);
  } else {
    for (auto last = calls.rbegin(); last != calls.rend(); ++last) PutBack(std::move(last->second));
  }
}

void Sequencer::Continue(bool output_is_full) {
  if (!misrouted_.empty()) [[unlikely]]
    ResendMisrouted();
  while (!waiting_.empty() && !status_.closed()) {
    (void)replies_.queue().Ready();  // Opens the gates that have committed.
    Waiting& first = waiting_.front();
    if (first.run) {
      // A command that only waits for its commit has run. But a run's replies pile up behind it.
      const bool ignores_gates = !first.begun && !first.run->options.ordered;
      const bool waits = ignores_gates ? replies_.awaited() > reserved_ : HasEarlier(reserved_);
      if (exclusive_ == 0 && !output_is_full && !waits && !replies_.retry().waits())
        StartRound(first);
      return;
    }
    if (!FollowMap(first.call)) {
      TakeFirstCall().command.answer(CrossSlotOutcome());
      continue;
    }
    if (!MayStart(first.call.to, IsStaleRead(first.call.command), reserved_)) return;
    WaitingCall call = TakeFirstCall();
    MayPipeline(call) ? StartScripts(std::move(call)) : Start(std::move(call));
  }
}

void Sequencer::StartRound(Waiting& first) {
  first.begun = true;
  ++exclusive_;
  first.run->value_bytes = replies_.value_bytes();
  context_.coordinator.Serve(first.run);
}

void Sequencer::OnRoundEnded() {
  --exclusive_;
  Waiting& first = waiting_.front();
  CommandRun& run = *first.run;
  if (run.writes()) {
    replies_.set_value_bytes(run.value_bytes);
    for (const CommandRun::Portion& portion : run.portions()) {
      if (run.CommandOf(portion).Has(kWrite)) writes_.Note(portion.partition, 0);
    }
  }
  const auto [unit, wanted_bytes] = run.FindPostponed();
  if (unit != 0) replies_.retry().End();  // The run has advanced.
  if (wanted_bytes != 0 && replies_.retry().Wait(wanted_bytes, [] {})) run.Reopen(unit);
  if (wanted_bytes == 0 && !run.portions().empty()) {
    const size_t bytes = run.portions().back().reply_begin + run.portions().back().reply_size;
    if (bytes >= CommandStats::kNotableReplyBytes) ReopenIfNoMemory(run, replies_, bytes);
  }
  // An attempt may take several rounds, which must not renew its deadline.
  replies_.retry().Release();
  if (run.has_answer()) replies_.retry().End();
  reserved_ -= replies_.TakeFrom(run);
  if (!run.complete()) return status_.Activate();
  context_.coordinator.Reuse(std::move(first.run));
  first.begun = false;
  first.last_reservation = 0;
  spare_.clear();
  spare_.splice(spare_.end(), waiting_, waiting_.begin());
}

Sequencer::WaitingCall Sequencer::TakeFirstCall() {
  WaitingCall call = std::move(waiting_.front().call);
  waiting_.pop_front();
  if (!call.command.wait) --reserved_;
  return call;
}

void Sequencer::PutBack(WaitingCall call) {
  assert(waiting_.empty() || !waiting_.front().begun);  // A run waits for the call's reply.
  waiting_.push_front({.call = std::move(call)});
  ++reserved_;
  status_.Activate();
}

void Sequencer::Start(WaitingCall call) {
  Deferred& command = call.command;
  if (call.to.spans) return StartAcross(std::move(command));
  sent_version_ = map().version();
  command.call&& command.call->may_span ? StartScript(std::move(call)) : Send(std::move(call));
}

void Sequencer::StartAcross(Deferred command) {
  ++exclusive_;
  const base::Lifetime& lifetime = status_.lifetime();
  context_.coordinator.Run(
      {.call = command.call,
       .answer = lifetime.Guard([this, answer = std::move(command.answer)](Outcome outcome) {
         --exclusive_;
         answer(std::move(outcome));
       }),
       .wait = command.wait,
       .on_write = lifetime.Guard([this](uint32_t partition) { writes_.Note(partition, 0); })});
}

// A script may turn out to need other partitions, or to meet a lock, and then starts again. Later
// commands wait for that.
void Sequencer::StartScript(WaitingCall script) {
  ++exclusive_;
  const uint32_t partition = script.to.partition;
  Deferred attempt = script.command;
  attempt.answer = status_.lifetime().Guard([this, script = std::move(script)](Outcome outcome) {
    --exclusive_;
    if (outcome.status == Outcome::Status::kMisrouted) {
      ++sent_;
      return OnMisrouted(++last_sent_, script);
    }
    if (outcome.status != Outcome::Status::kSpans) return script.command.answer(std::move(outcome));
    WaitingCall again{{.spans = true}, script.command};
    if (outcome.slot && !script.to.has_keys) {
      again.to = {map().PartitionOf(*outcome.slot), *outcome.slot, true};
      again.command.slot = *outcome.slot;
      SetSlotEpoch(again.command, map().EpochOf(again.to.partition));
      writes_.Note(again.to.partition, 0);
    }
    PutBack(std::move(again));
  });
  context_.services.partitions.Submit(partition, std::move(attempt));
}

// Whether the first waiting command is a script that can share a call with this one.
bool Sequencer::MayPipeline(const WaitingCall& script) const {
  const auto may_share = [](const WaitingCall& each) {
    return !each.alone && each.to.has_keys && !each.to.spans && IsUndoableScript(each.command) &&
           each.command.bytes <= CommandRun::kUnitBytesMax;
  };
  if (waiting_.empty() || waiting_.front().run) return false;
  const WaitingCall& next = waiting_.front().call;
  return may_share(script) && may_share(next) && next.to.partition == script.to.partition &&
         next.command.caller == script.command.caller;
}

// Scripts that wait for each other's replies would take one commit each.
void Sequencer::StartScripts(WaitingCall first) {
  std::vector<WaitingCall> scripts;
  scripts.push_back(std::move(first));
  for (size_t bytes = 0; scripts.size() < kPipelinedScriptsMax && bytes < kRunBytesMax &&
                         MayPipeline(scripts.back());) {
    bytes += scripts.emplace_back(TakeFirstCall()).command.bytes;
  }
  PartitionCall call = *scripts[0].command.call;
  call.transaction = call.pipeline = true;
  for (size_t i = 1; i < scripts.size(); ++i)
    call.steps.push_back(scripts[i].command.call->steps[0]);
  const Destination to = scripts[0].to;
  Deferred all = DeferredOf(std::move(call), to.slot);
  all.room = scripts[0].command.room;
  all.answer = status_.lifetime().Guard([this, scripts = std::move(scripts)](Outcome outcome) {
    OnScriptsEnded(scripts, std::move(outcome));
  });
  ++exclusive_;
  sent_version_ = map().version();
  context_.services.partitions.Submit(to.partition, std::move(all));
}

void Sequencer::OnScriptsEnded(std::vector<WaitingCall> scripts, Outcome outcome) {
  using enum Outcome::Status;
  --exclusive_;
  if (outcome.status == kMisrouted) {
    sent_ += scripts.size();
    for (WaitingCall& script : scripts) OnMisrouted(++last_sent_, std::move(script));
    return;
  }
  std::vector<Outcome> outcomes;
  if (outcome.status == kReplied && !outcome.is_error()) {
    std::string_view rest = outcome.reply;
    rest.remove_prefix(rest.find('\n') + 1);
    while (!rest.empty() && outcomes.size() < scripts.size()) {
      const std::string_view reply = rest.substr(0, resp::ReplySize(rest));
      rest.remove_prefix(reply.size());
      // Only the last reply can be large, and it keeps the buffer.
      if (rest.empty()) outcome.reply.erase(0, outcome.reply.size() - reply.size());
      outcomes.push_back(
          Outcome::Replied(rest.empty() ? std::exchange(outcome.reply, {}) : std::string(reply)));
    }
  } else if (outcome.status == kSpans || outcome.status == kUnsupported) {
    scripts[0].alone = true;
  } else if (resp::WantedMemoryOf(outcome.reply) != 0 ||
             outcome.reply == Outcome::Refused(kTooLargeToReturnError).reply) {
    outcomes.push_back(std::move(outcome));  // Only the first script has been tried.
  } else {
    outcomes.assign(scripts.size(), outcome);
  }
  for (size_t i = scripts.size(); i-- > outcomes.size();) PutBack(std::move(scripts[i]));
  for (size_t i = 0; i < outcomes.size() && !status_.closed(); ++i)
    scripts[i].command.answer(std::move(outcomes[i]));
}

}  // namespace server
