#include "server/client/session_commands.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/call/ticks.h"
#include "server/client/user_checks.h"
#include "server/commands/session/session_call.h"

namespace server {

void SessionCommands::Run(const Command& command, Args args) {
  resp::Writer reply = replies_.writer();
  SessionCall call{command, args, reply, session_, context_.services};
  unanswered_ = &command;
  args_ = args;
  const size_t begin = reply.out().size();
  command.session(call);
  if (std::exchange(unanswered_, nullptr) == nullptr) return;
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
  const std::vector<std::string_view> args(queued.args.begin(), queued.args.end());
  SessionCall call{*queued.command, args, reply, session_, context_.services};
  queued_answer_ = [done, &stats = context_.stats, command = queued.command,
                    began = ReadTicks()](std::string answer) {
    stats.OnNested(*command, ReadTicks() - began, answer);
    done(std::move(answer));
  };
  session_.multi.executing = true;
  queued.command->session(call);
  session_.multi.executing = false;
  if (queued_answer_) std::exchange(queued_answer_, nullptr)(std::move(out));
}

// Counts the time from now until the answer, also if the session has ended by then.
OnOutcome SessionCommands::Timed(const Command& command, OnOutcome answer) {
  return [&command, &stats = context_.stats, session = &session_,
          alive = status_.lifetime().token(), args = LoggedArgs(command, args_),
          began = ReadTicks(), answer = std::move(answer)](Outcome outcome) {
    const uint64_t ticks = ReadTicks() - began;
    stats.AddTime(command, ticks);
    if (const uint64_t ns = stats.RoughNsOf(ticks); stats.timer().IsSlow(ns))
      stats.OnSlowCommand(command, args, ns, alive ? session : nullptr);
    answer(std::move(outcome));
  };
}

Replies::Answer SessionCommands::Defer() {
  if (queued_answer_) return std::exchange(queued_answer_, nullptr);
  if (!status_.Require(unanswered_ != nullptr, "a command deferred its reply twice"))
    return [](const std::string&) {};
  const Command& command = *std::exchange(unanswered_, nullptr);
  OnOutcome answer = replies_.Defer(command);
  if (command.verb() == Verb::kQuery) answer = Timed(command, std::move(answer));
  // The handler may pass on the error of a partition that it has asked.
  return [answer = std::move(answer)](std::string reply) {
    answer(Outcome::Recognize(std::move(reply)));
  };
}

}  // namespace server
