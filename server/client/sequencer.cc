#include "server/client/sequencer.h"

#include <cassert>
#include <utility>

#include "server/transaction/coordinator.h"

namespace server {
namespace {

// A longer pipeline takes several runs. That bounds the time for which one holds its locks.
constexpr size_t kRunCommandsMax = 2048;
constexpr size_t kRunBytesMax = 512 << 10;

}  // namespace

bool Sequencer::orders_all() const {
  const ShardState& state = context_.state;
  return session_.modes.pipeline_order.value_or(state.settings->pipeline_order) ==
             PipelineOrder::kConnection &&
         MaySpan(state, ScopeOf(state, session_));
}

// Whether a reply other than these reservations is unknown, or waits for a commit.
bool Sequencer::HasEarlier(size_t own_reservations) const {
  return replies_.awaited() > own_reservations || replies_.queue().may_be_gated();
}

// A follower's data is of no particular moment, so stale reads have no order to keep.
bool Sequencer::MayStart(const Destination& to, bool stale, size_t own_reservations) {
  if (exclusive_ > 0) return false;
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

void Sequencer::AddToRun(const Command& command, const resp::Parser::Command& parsed,
                         uint16_t slot) {
  using Order = CommandRun::Options::Order;
  CommandRun::Options options{.order = orders_all() ? Order::kConnection : Order::kPartition,
                              .resp_version = session_.resp_version,
                              .touches = !session_.modes.no_touch,
                              .client = session_.id,
                              .tracks = session_.tracking.tracker != nullptr};
  if (options.tracks) options.tracker = session_.tracking.ForReads(session_.tracking.caching);
  const bool discards = replies_.TakeDiscard();
  const Waiting* last = waiting_.empty() ? nullptr : &waiting_.back();
  const bool continues =
      last != nullptr && last->run && !last->begun && last->discards == discards &&
      last->run->options == options && last->run->commands().size() < kRunCommandsMax &&
      last->run->commands().bytes() < kRunBytesMax && replies_.queue().IsLast(last->reservation);
  if (!continues) {
    waiting_.push_back({context_.coordinator.NewRun(), replies_.Reserve(), discards});
    waiting_.back().run->options = std::move(options);
    replies_.Await();
    ++reserved_;
  }
  CommandRun& run = *waiting_.back().run;
  const size_t bytes_before = run.commands().bytes();
  run.Add({&command, slot, session_.database}, parsed);
  replies_.CountForwarded(run.commands().bytes() - bytes_before + sizeof(CommandList::Item));
}

void Sequencer::Add(const Destination& to, Deferred command) {
  const bool stale = command.stale && !MayChangeKeys(*command.command);
  if (waiting_.empty() && MayStart(to, stale, command.wait ? 0 : 1))
    return Start(to, std::move(command));
  waiting_.push_back({.to = to, .command = std::move(command)});
  if (waiting_.back().has_reservation()) ++reserved_;
  status_.Activate();  // EXEC may come after the replies to WATCH, and then no other event follows.
}

void Sequencer::Continue(bool output_is_full) {
  while (!waiting_.empty() && !status_.closed()) {
    (void)replies_.queue().Ready();  // Opens the gates that have committed.
    Waiting& first = waiting_.front();
    if (first.run) {
      if (exclusive_ == 0 && !output_is_full && !HasEarlier(reserved_)) StartRound(first);
      return;
    }
    const bool stale = first.command.stale && !MayChangeKeys(*first.command.command);
    if (!MayStart(first.to, stale, reserved_)) return;
    if (first.has_reservation()) --reserved_;
    Waiting next = std::move(first);
    waiting_.pop_front();
    Start(next.to, std::move(next.command));
  }
}

void Sequencer::StartRound(Waiting& first) {
  first.begun = true;
  ++exclusive_;
  context_.coordinator.Serve(first.run, status_.lifetime().Guard([this] { OnRoundEnded(); }));
}

void Sequencer::OnRoundEnded() {
  --exclusive_;
  const Waiting& first = waiting_.front();
  CommandRun& run = *first.run;
  for (const CommandRun::Piece& piece : run.pieces()) {
    if (run.CommandOf(piece).Has(kWrite)) writes_.Note(piece.partition, 0);
  }
  std::string replies;
  replies.reserve(run.reply_bytes());
  run.TakeReplies([&](const Command& command, std::string_view reply) {
    if (reply.starts_with('-')) context_.stats.CountFailure(command, reply);
    if (!first.discards) replies += reply;
  });
  if (!run.complete()) {
    replies_.queue().EndAt(first.reservation, replies);
    return status_.Activate();
  }
  const uint64_t reservation = first.reservation;
  context_.coordinator.Reuse(first.run);
  waiting_.pop_front();
  --reserved_;
  replies_.OnRunComplete(reservation, std::move(replies));
}

void Sequencer::Start(const Destination& to, Deferred command) {
  if (to.spans) return StartAcross(std::move(command));
  if (command.call && command.call->may_span) return StartScript(to, std::move(command));
  context_.services.partitions.Submit(to.partition, std::move(command));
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
       .on_write = lifetime.Guard([this](uint32_t partition) { writes_.Note(partition, 0); }),
       .may_combine = session_.tracking.tracker == nullptr});
}

// A script may turn out to need other partitions, or to meet a lock, and then starts again. Later
// commands wait for that, unless the client has relaxed its order and the script is trusted.
void Sequencer::StartScript(const Destination& to, Deferred script) {
  ScriptHistory& history = context_.coordinator.script_history();
  const uint64_t id = script.call->script_id();
  const size_t holds = orders_all() || !to.has_keys || !history.StaysLocal(id) ? 1 : 0;
  exclusive_ += holds;
  script.answer =
      status_.lifetime().Guard([=, this, &history, call = script.call, forwards = script.forwards,
                                answer = std::move(script.answer)](Outcome outcome) {
        exclusive_ -= holds;
        const bool spans = outcome.status == Outcome::Status::kSpans;
        if (!outcome.is_error()) history.Note(id, !spans);
        if (!spans) return answer(std::move(outcome));
        Destination next{.spans = true};
        if (outcome.slot && !to.has_keys) {
          next = {context_.state.partition_map.PartitionOf(*outcome.slot), *outcome.slot, true};
          writes_.Note(next.partition, 0);
        }
        Deferred again = DeferredOf(*call, next.slot);
        again.forwards = forwards;
        again.answer = answer;
        assert(waiting_.empty() || !waiting_.front().begun);  // A run waits for this reply.
        waiting_.push_front({.to = next, .command = std::move(again)});
        ++reserved_;
        status_.Activate();
      });
  context_.services.partitions.Submit(to.partition, std::move(script));
}

}  // namespace server
