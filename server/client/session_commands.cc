#include "server/client/session_commands.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/call/ticks.h"
#include "server/client/user_checks.h"
#include "server/commands/observing/auditing.h"
#include "server/commands/session/session_call.h"

namespace server {

void SessionCommands::Run(const Command& command, Args args) {
  resp::Writer reply = replies_.writer();
  SessionCall call{command, args, reply, session_, context_.services};
  unanswered_ = &command;
  if (command.verb() == Verb::kQuery) stop_timer_ = TimeQuery(command, args);
  const size_t begin = reply.out().size();
  // Subscriptions and transactions bound their own replies, and an echo has its request's memory.
  if (!command.Has(kPubSub | kTransaction) && args.back().size() < base::kUnreservedBytes / 2)
    reply.BeginReply(context_.state.memory);
  command.session(call);
  reply.EndReply();
  if (std::exchange(unanswered_, nullptr) == nullptr) return;
  if (stop_timer_) std::exchange(stop_timer_, nullptr)();
  const size_t bytes = reply.out().size() - std::min(begin, reply.out().size());
  if (context_.stats.IsLargeReply(bytes))
    context_.stats.OnLarge(kLargeReplyLog, command, args, bytes, session_);
  replies_.Finish();
}

void SessionCommands::RunQueued(const QueuedCommand& queued, const Replies::Answer& done) {
  const std::string error = RefusalInExec(context_, session_, *queued.command, queued.args);
  if (!error.empty()) return done(commands::ErrorReply(error));
  std::string out;
  resp::Writer reply(out, session_.resp_version);
  const std::vector<std::string_view> args = queued.args.views();
  SessionCall call{*queued.command, args, reply, session_, context_.services};
  queued_answer_ = [done, &stats = context_.stats, command = queued.command,
                    began = ReadTicks()](std::string answer) {
    stats.OnNested(*command, ReadTicks() - began, resp::FailureOf(answer));
    done(std::move(answer));
  };
  if (IsAudited(*queued.command)) {
    AuditTrail& trail = context_.state.counters.audit;
    queued_answer_ =
        [&trail, answer = std::move(queued_answer_),
         entry = trail.Begin(commands::AuditEntryOf(context_.state, &session_, *queued.command,
                                                    args))](std::string own) mutable {
          entry.outcome = AuditOutcomeOf(own);
          trail.End(std::move(entry));
          answer(std::move(own));
        };
  }
  session_.multi.executing = true;
  if (!queued.command->Has(kPubSub)) reply.BeginReply(context_.state.memory);
  queued.command->session(call);
  reply.EndReply();
  session_.multi.executing = false;
  if (queued_answer_) std::exchange(queued_answer_, nullptr)(std::move(out));
}

// Call the result when the query is answered. The session may have ended by then.
std::function<void()> SessionCommands::TimeQuery(const Command& command, Args args) {
  return
      [&command, &stats = context_.stats, session = &session_, alive = status_.lifetime().token(),
       logged = LoggedArgs(command, args), began = ReadTicks()] {
        if (const uint64_t ns = stats.RoughNsOf(ReadTicks() - began); stats.timer().IsSlow(ns))
          stats.OnSlowCommand(command, logged, ns, alive ? session : nullptr);
      };
}

OnOutcome SessionCommands::DeferOutcome() {
  if (queued_answer_) return ReplyTo(std::exchange(queued_answer_, nullptr));
  if (!status_.Require(unanswered_ != nullptr, "a command deferred its reply twice"))
    return [](const Outcome&) {};
  const Command& command = *std::exchange(unanswered_, nullptr);
  OnOutcome answer = replies_.Defer(command);
  if (stop_timer_) {
    answer = [&command, &stats = context_.stats, deferred_at = ReadTicks(), session = &session_,
              alive = status_.lifetime().token(), stop_timer = std::exchange(stop_timer_, nullptr),
              answer](Outcome outcome) {
      const uint64_t ticks = ReadTicks() - deferred_at;  // The pipeline counts the handler.
      stats.AddTime(command, ticks);
      if (alive) session->info.busy_ns += stats.RoughNsOf(ticks);
      stop_timer();
      answer(std::move(outcome));
    };
  }
  return answer;
}

// The node's services report the errors of the control group as text.
Replies::Answer SessionCommands::Defer() {
  return [answer = DeferOutcome()](std::string reply) {
    answer(Outcome::Recognize(std::move(reply)));
  };
}

}  // namespace server
