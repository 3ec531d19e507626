// The session in which a script's SELECT, PING and similar commands run.
#pragma once

#include <cassert>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "server/call/ticks.h"
#include "server/client/session_context.h"
#include "server/commands/session/session_call.h"

namespace server {

class ScriptSession final : public Session {
 public:
  explicit ScriptSession(const SessionContext& context) : context_(context) {}

  // Updates `selected`. Returns false, and does nothing, for a command that needs the event loop.
  bool Run(const Command& command, Args args, int& selected, resp::Writer& reply) {
    if ((command.flags & kNeedsLoop) != 0) return false;
    database = selected;
    resp_version = reply.version();
    SessionCall call{command, args, reply, *this, context_.services};
    const size_t begin = reply.out().size();
    const uint64_t began = ReadTicks();
    command.session(call);
    if (const std::shared_ptr<std::string> answer = std::exchange(answer_, nullptr))
      answer->empty() ? reply.Error(kNoAnswerError) : reply.Raw(*answer);
    context_.stats.OnNested(command, ReadTicks() - began, reply.FailureAt(begin));
    selected = database;
    return true;
  }

  // The answer counts only if it comes before the handler returns; see GatherReports.
  std::function<void(std::string)> Defer() override {
    answer_ = std::make_shared<std::string>();
    return [answer = answer_](std::string reply) { *answer = std::move(reply); };
  }
  // Their rows have kNoScript.
  void Exec(SessionCall&) override { assert(false); }
  void Watch(SessionCall&) override { assert(false); }
  // A script cannot wait, and its writes are in no log yet.
  void Wait(SessionCall& call, const WaitGoal& goal) override {
    call.reply.Raw(goal.on_disk ? "*2\r\n:0\r\n:0\r\n" : ":0\r\n");
  }
  // It has no connection.
  void Push(std::string_view) override {}
  void Close() override {}
  void CloseAfterReply() override {}
  Activity activity() const override { return {}; }

 private:
  static constexpr std::string_view kNoAnswerError =
      "ERR The script cannot wait any longer for the other threads to answer this command";

  const SessionContext& context_;
  std::shared_ptr<std::string> answer_;  // Null unless the running command has deferred its reply.
};

}  // namespace server
