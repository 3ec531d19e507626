// The session in which a script's SELECT, PING and similar commands run.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "server/call/ticks.h"
#include "server/client/session_context.h"
#include "server/commands/session/session_call.h"

namespace server {

class ScriptSession final : public Session {
 public:
  explicit ScriptSession(const SessionContext& context) : context_(context) {}

  // Updates `selected`. Returns false for a command that would answer later: scripts cannot wait.
  bool Run(const Command& command, Args args, int& selected, resp::Writer& reply) {
    database = selected;
    resp_version = reply.version();
    deferred_ = false;
    SessionCall call{command, args, reply, *this, context_.services};
    const size_t begin = reply.out().size();
    const uint64_t began = ReadTicks();
    command.session(call);
    if (deferred_) return false;
    context_.stats.OnNested(command, ReadTicks() - began,
                            std::string_view(reply.out()).substr(begin));
    selected = database;
    return true;
  }

  std::function<void(std::string)> Defer() override {
    deferred_ = true;
    return [](const std::string&) {};
  }
  void Exec(SessionCall&) override { deferred_ = true; }
  void Watch(SessionCall&) override { deferred_ = true; }
  void Wait(SessionCall&, int64_t, int64_t) override { deferred_ = true; }
  // It has no connection.
  void Push(std::string_view) override {}
  void Close() override {}
  void CloseAfterReply() override {}
  Activity activity() const override { return {}; }

 private:
  const SessionContext& context_;
  bool deferred_ = false;
};

}  // namespace server
