// A node and its sessions, to run session commands on without sockets and partitions.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "resp/writer.h"
#include "server/api/node_apis.h"
#include "server/api/services.h"
#include "server/api/session.h"
#include "server/call/access.h"
#include "server/commands/acl_catalogue.h"
#include "server/commands/session/session_call.h"
#include "server/partition/replica/verifier.h"
#include "server/scripting/engine.h"

namespace server {

class FakeSession final : public Session {
 public:
  std::function<void(std::string reply)> Defer() override {
    return [late = late_](std::string reply) { *late += reply; };
  }
  void Exec(SessionCall& call) override {
    multi.Discard();
    call.reply.Simple("exec ran");
  }
  void Watch(SessionCall& call) override { call.reply.Ok(); }
  void Wait(SessionCall& call, const WaitGoal& goal) override {
    call.reply.Integer(goal.replicas * 1000 + goal.timeout_ms);
  }

  void Push(std::string_view message) override { *late_ += message; }

  void Close() override { closed = true; }
  void CloseAfterReply() override { close_after_reply = true; }
  Activity activity() const override { return {.input_bytes = 26, .closing = close_after_reply}; }

  bool closed = false;
  bool close_after_reply = false;
  std::string TakeLate() { return std::exchange(*late_, {}); }

 private:
  std::shared_ptr<std::string> late_ = std::make_shared<std::string>();
};

// Users of a server on its own, without a file.
class FakeUsers final : public UsersApi {
 public:
  explicit FakeUsers(acl::UsersPtr& all) : all_(all) {}

  void SetPassword(const std::string& password) {
    acl::Users users = *all_;
    users.SetDefaultPassword(password);
    all_ = std::make_shared<const acl::Users>(std::move(users));
  }

  const acl::UsersPtr& all() const { return all_; }
  void Change(Edit edit, Answer answer) override {
    acl::Users users = *all_;
    const std::string error = edit(users);
    if (error.empty()) all_ = std::make_shared<const acl::Users>(std::move(users));
    answer(error);
  }
  void Load(Answer answer) override { answer("ERR loaded"); }
  void Save(Answer answer) override { answer("ERR saved"); }
  void Note(acl::Denial denial) override { denials_.Add(std::move(denial), 128); }
  void Denials(std::function<void(const std::deque<acl::Denial>& all)> answer) override {
    answer(denials_.all());
  }
  void ForgetDenials() override { denials_.Clear(); }

 private:
  acl::UsersPtr& all_;
  acl::Denials denials_;
};

class FakeNode final : ConfigApi,
                       ReportsApi,
                       PersistenceApi,
                       MembershipApi,
                       ClusterStatusApi,
                       ReplicationApi,
                       Scheduler,
                       PartitionsApi,
                       MaintenanceApi,
                       ClientsApi,
                       ChannelsApi,
                       TrackingApi,
                       ScriptsApi {
 public:
  FakeNode() { values.enable_debug_command = EnableDebugCommand::kLocal; }

  Settings values;
  CommandNames names;
  std::shared_ptr<Topology> map = std::make_shared<Topology>();
  std::vector<std::unique_ptr<FakeSession>> sessions;
  std::vector<std::string> asked;  // What CONFIG and INFO were asked for.
  std::string forget_error;
  std::vector<std::pair<uint32_t, Deferred>> on_partitions;
  std::vector<std::pair<ForeignCall, std::function<void(ForeignOutcome)>>> foreign;
  std::optional<std::vector<std::function<void()>>> timers;  // Without it, they run at once.
  MigrationHolds holds;
  std::vector<LinkStatus> links;
  std::vector<SyncRequest> syncs;
  std::function<void(std::string error)> checkpoint;  // The one that runs.
  std::vector<bool> shutdowns;                        // Each with its `save`.
  std::string shutdown_error;                         // Of one that saves; empty: it succeeds.
  std::vector<uint32_t> verified;
  Verification outcome;  // Of each.

  FakeSession& Connect(uint64_t id) {
    auto& session = *sessions.emplace_back(std::make_unique<FakeSession>());
    session.id = id;
    session.origin.address = "127.0.0.1:" + std::to_string(50000 + id);
    session.origin.local_address = "127.0.0.1:6379";
    session.info.created_ms = 1'000'000;
    session.info.last_active_ms = 1'004'000;
    return session;
  }

  // Runs a command as dispatch would, and returns what came at once and later.
  std::string Run(FakeSession& session, const std::vector<std::string_view>& args) {
    const Command* row = FindCommand(args[0]);
    if (row != nullptr && !row->subcommands.empty()) row = FindSubcommand(*row, args[1]);
    if (row == nullptr || row->session == nullptr) return "no such row";
    if (!ArityFits(*row, args.size())) return "wrong arity";
    std::string out;
    resp::Writer writer(out, session.resp_version);
    state_.topology = map;
    state_.partition_map = map->map;
    SessionCall call{*row, args, writer, session, services_};
    row->session(call);
    return out + session.TakeLate();
  }

  FakeUsers& users() { return users_; }
  std::vector<uint64_t> IdsWith(bool FakeSession::*flag) const {
    std::vector<uint64_t> ids;
    for (const auto& session : sessions) {
      if ((*session).*flag) ids.push_back(session->id);
    }
    return ids;
  }

  void ConfigGet(std::vector<std::string> patterns, int,
                 std::function<void(std::string reply)> answer) override {
    asked = std::move(patterns);
    answer("+get\r\n");
  }
  void ConfigSet(std::vector<std::pair<std::string, std::string>> pairs, bool /*whole_cluster*/,
                 std::function<void(std::string reply)> answer) override {
    for (const auto& [name, value] : pairs) asked.push_back(name + "=" + value);
    answer("+set\r\n");
  }
  void ConfigRewrite(std::function<void(std::string reply)> answer) override {
    answer("+rewritten\r\n");
  }
  void ResetStats() override { asked.push_back("resetstat"); }
  void Info(InfoQuery query, std::function<void(std::string text)> answer) override {
    asked = std::move(query.sections);
    answer("# Server\r\n");
  }
  void ForEachSession(Visitor work, std::function<void(std::string joined)> answer) override {
    std::string joined;
    for (const auto& session : sessions) work(*session, joined);
    answer(std::move(joined));
  }
  Subscribers& subscribers() override { return subscribers_; }
  int64_t Publish(ChannelKind kind, std::string_view channel, std::string_view) override {
    return static_cast<int64_t>(subscribers_.Find(kind, channel).size());
  }
  bool MayPushMore() override { return true; }
  bool IsMaster() const override { return true; }
  void Track(std::shared_ptr<const Tracker>, std::function<void()> done) override { done(); }
  std::optional<ClientAddress> AddressOf(uint64_t client) const override {
    for (const auto& session : sessions) {
      if (session->id == client) return session->address;
    }
    return std::nullopt;
  }
  void Checkpoint(bool, std::function<void(std::string error)> answer) override {
    checkpoint = std::move(answer);
  }
  bool checkpoint_running() const override { return checkpoint != nullptr; }
  void CancelSave() override { checkpoint = nullptr; }
  void ConfirmSync(raft::NodeId, uint32_t, raft::Index, std::function<void()> done) override {
    done();
  }
  int64_t last_checkpoint_s() const override { return 777; }
  void Shutdown(FinalSave save, std::function<void(std::string error)> done) override {
    shutdowns.push_back(save == FinalSave::kAlways);
    done(shutdowns.back() ? shutdown_error : "");
  }
  void Submit(uint32_t partition, Deferred command) override {
    on_partitions.emplace_back(partition, std::move(command));
  }
  void CallForeign(ForeignCall call, std::function<void(ForeignOutcome)> answer) override {
    foreign.emplace_back(std::move(call), std::move(answer));
  }
  std::vector<LinkStatus> PeerLinks() const override { return links; }
  void Forget(std::string name, std::function<void(std::string error)> answer) override {
    asked.push_back("forget " + name);
    answer(forget_error);
  }
  void Verify(uint32_t partition,
              std::function<void(const Verification& outcome)> answer) override {
    verified.push_back(partition);
    answer(outcome);
  }

  void ReplicaOf(std::optional<MasterAddress> master, Answer answer) override {
    values.replicaof = std::move(master);
    answer("+OK\r\n");
  }
  void AddReplica(SyncRequest request) override { syncs.push_back(std::move(request)); }
  void OnReplicaAcknowledged(ClientAddress, int64_t offset, int64_t) override {
    asked.push_back("ack " + std::to_string(offset));
  }

 private:
  // No test of a handler looks at these.
  void ChangeDefinitions(DefinitionEdit, Done done) override {
    done("ERR There are no definitions");
  }
  void Memory(std::function<void(const MemoryReport&)> done) override { done({}); }
  void Observe(std::function<void(size_t, Observations&)>, std::function<void()> done) override {
    done();
  }
  void PurgeMemory() override {}
  void DisconnectMaster(std::function<void(bool)> done) override { done(false); }
  void OnReplicaClosed(ClientAddress) override {}
  void DescribeReplication(std::function<void(ReplicationStatus)> done) override { done({}); }
  std::string DescribeAllocator() override { return {}; }
  void GiveUp(std::vector<std::string>, std::function<void(GivenUp)> done) override {
    done({.error = "This server is in no cluster", .loss = {}});
  }
  void Admit(Applicant, Done done) override { done("-ERR no node may join\r\n"); }
  void Drain(std::string, Until, Done done) override { done("This server is in no cluster"); }
  void Maintain(uint64_t, Done done) override { done("This server is in no cluster"); }
  void Undrain(std::string, Done done) override { done("This server is in no cluster"); }
  void Resize(const ResizeRequest&, Done done) override { done("This server is in no cluster"); }
  RegistryStatus registry_status() const override { return {}; }
  void PeerHealth(std::function<void(std::vector<PeerStatus>)> done) override { done({}); }
  void RebalanceStatus(Answer done) override { done(""); }
  void Defer(std::function<void()> task) override { task(); }
  void After(int64_t, std::function<void()> task) override {
    if (timers) return timers->push_back(std::move(task));
    task();
  }
  void SetActiveExpiry(bool) override {}
  void ForceCompression(bool) override {}
  void ForceTiering(bool, std::function<void()> done) override { done(); }
  void Pause(const PauseState&) override {}
  void HoldWrites(const MigrationHold& hold) override { holds.Put(hold, /*now_ms=*/0); }
  void ShowToMonitors(const Command&, std::span<const std::string_view>, int,
                      std::string_view) override {}
  scripting::Engine& engine() override { return engine_; }
  SharedScripts& shared() override { return scripts_; }
  void KillScript(scripting::Kind, Done done) override {
    done("NOTBUSY No scripts in execution right now.");
  }
  void ShareScript(std::optional<std::string_view>, std::function<void()> done) override { done(); }

  Subscribers subscribers_;
  SharedScripts scripts_;
  scripting::Engine engine_{scripts_.library, scripts_.functions, nullptr};
  NodeCounters counters_;
  ShardState state_{.counters = counters_,
                    .command_names = names,
                    .settings = {&values, [](const Settings*) {}},
                    .topology = map,
                    .users = std::make_shared<const acl::Users>(MakeCatalogue(), false),
                    .time = {.wall_ms = 1'010'000},
                    .memory = base::kUnlimitedMemory};
  FakeUsers users_{state_.users};
  Services services_{{*this, *this, *this, *this, *this, users_, *this},
                     state_,
                     *this,
                     *this,
                     *this,
                     *this,
                     *this,
                     *this,
                     *this};
};

}  // namespace server
