// The scripting engine of a simulated shard. Scripts take no virtual time, so none causes BUSY.
#pragma once

#include <optional>

#include "server/client/script_session.h"
#include "server/scripting/engine.h"

namespace sim {

class SimScripts final : public server::ScriptsApi, public server::scripting::Host {
 public:
  SimScripts(const server::SessionContext& context, server::SharedScripts& shared)
      : context_(context), shared_(shared), session_(context) {}

  server::scripting::Engine& engine() override {
    if (!engine_) engine_.emplace(shared_.library, shared_.functions, this);
    return *engine_;
  }

 private:
  server::SharedScripts& shared() override { return shared_; }
  void KillScript(server::scripting::Kind, std::function<void(std::string)> done) override {
    done("NOTBUSY No scripts in execution right now.");
  }
  void ShareScript(std::optional<std::string_view>, std::function<void()> done) override { done(); }

  const server::CommandNames& command_names() const override {
    return context_.state.command_names;
  }
  server::FeatureSet features() const override { return context_.state.features; }
  void OnCommand(const server::Command& command, server::Args args, int database) override {
    if (context_.state.monitored())
      context_.services.clients.ShowToMonitors(command, args, database, "lua");
  }
  void OnRejected(const server::Command* command, std::string_view error) override {
    context_.stats.OnNestedRejected(command, error);
  }
  bool RunInSession(const server::Command& command, server::Args args, int& database,
                    resp::Writer& reply) override {
    return session_.Run(command, args, database, reply);
  }
  bool OnProgress(const server::scripting::Run&) override { return false; }
  void OnEnded() override {}
  void OnDenied(server::acl::Denial) override {}
  void Log(server::scripting::LogLevel, std::string_view) override {}

  const server::SessionContext& context_;
  server::SharedScripts& shared_;
  server::ScriptSession session_;
  std::optional<server::scripting::Engine> engine_;
};

}  // namespace sim
