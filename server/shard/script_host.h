// Scripts on a shard: the engine that runs them, and what they ask of the shard.
#pragma once

#include <map>

#include "server/commands/session/session.h"
#include "server/scripting/engine.h"
#include "server/scripting/host.h"
#include "server/shard/confirmations.h"
#include "server/shard/sent_scripts.h"

namespace server {

class Shard;

class ScriptHost final : private scripting::Host {
 public:
  explicit ScriptHost(Shard& shard);

  scripting::Engine& engine() { return engine_; }
  const scripting::Engine& engine() const { return engine_; }

  // What other nodes know of our clients' scripts.
  struct Sharing {
    std::map<raft::NodeId, SentScripts> sent;
    Confirmations heard;  // Of SCRIPT LOAD and FLUSH, by their numbers.
    uint64_t last = 0;
  };
  Sharing& sharing() { return sharing_; }

 private:
  // Whom session commands take for their client. What would answer later is not for scripts.
  class ScriptSession final : public Session {
   public:
    std::function<void(std::string)> Defer() override {
      deferred = true;
      return [](const std::string&) {};
    }
    void Push(std::string_view) override {}
    void Exec(SessionCall&) override { deferred = true; }
    void Watch(SessionCall&) override { deferred = true; }
    void Wait(SessionCall&, int64_t, int64_t) override { deferred = true; }

    bool deferred = false;
  };

  const CommandNames& command_names() const override;
  void OnCommand(const Command& command, std::span<const std::string_view> args,
                 int database) override;
  void OnRejected(const Command* command, std::string_view error) override;
  bool RunInSession(const Command& command, std::span<const std::string_view> args, int& database,
                    resp::Writer& reply) override;
  bool OnGoesOn(const scripting::Run& run) override;
  void OnEnded() override;
  void OnDenied(acl::Denial denial) override;
  void Log(scripting::LogLevel level, std::string_view text) override;

  Shard& shard_;
  ScriptSession session_;
  uint64_t began_ms_ = 0;     // Of the script that takes long, about; 0: none does.
  uint64_t serve_at_ms_ = 0;  // Its thread's other clients, then.
  scripting::Engine engine_;
  Sharing sharing_;
};

}  // namespace server
