// The node's services for simulated sessions. Settings and users are real, and the rest are stubs.
// Each request waits until the test answers it, in any order.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "server/api/services.h"
#include "server/platform/config/config.h"

namespace sim {

class SimServices final : public server::MaintenanceApi,
                          public server::RelayApi,
                          public server::RolesApi,
                          private server::ConfigApi,
                          private server::ReportsApi,
                          private server::PersistenceApi,
                          private server::MembershipApi,
                          private server::ClusterStatusApi,
                          private server::ReplicationApi,
                          private server::UsersApi {
 public:
  using Done = server::MembershipApi::Done;

  struct Events {
    std::function<void(const server::Settings&)> on_settings;
    std::function<void(const server::acl::UsersPtr&)> on_users;
  };

  explicit SimServices(Events events);

  server::NodeServices all() { return {*this, *this, *this, *this, *this, *this, *this}; }
  const server::Settings& settings() const { return config_.settings(); }
  const server::acl::UsersPtr& users() const { return users_; }

  // The requests that wait, oldest first. Calling one carries it out and answers it.
  const std::vector<std::function<void()>>& pending() const { return pending_; }
  void Complete(size_t index);

 private:
  // No other node answers.
  void SharePause(const server::PauseState&) override {}
  void Ask(uint32_t, Question, server::RelayApi::Done done) override {
    Later(std::move(done), std::vector<std::string>());
  }
  server::ReplicaOffsets Offsets() override { return {}; }
  void RequestHandOver(raft::NodeId, raft::Term) override {}

  template <typename Callback, typename... Results>
  void Later(Callback callback, Results... results) {
    pending_.emplace_back([=] { callback(results...); });
  }
  void Refuse(Done done) { Later(std::move(done), "ERR not simulated"); }

  void ConfigGet(std::vector<std::string>, int, Done done) override { Later(done, "*0\r\n"); }
  void ConfigSet(Pairs pairs, bool whole_cluster, Done done) override;
  void ConfigRewrite(Done done) override { Later(done, "+OK\r\n"); }
  void ChangeDefinitions(server::DefinitionEdit, Done done) override { Refuse(done); }

  void Info(std::vector<std::string>, const server::ClientRoute&, Done done) override {
    Later(done, "info");
  }
  void Memory(std::function<void(const server::MemoryReport&)> done) override {
    Later(done, server::MemoryReport{});
  }
  void Observe(std::function<void(size_t, server::Observations&)>,
               std::function<void()> done) override {
    Later(done);
  }
  void ResetStats() override {}
  void PurgeMemory() override {}
  std::string DescribeAllocator() override { return {}; }

  void Checkpoint(bool, Done done) override { Later(done, ""); }
  bool checkpoint_running() const override { return false; }
  void CancelSave() override {}
  void ConfirmSync(raft::NodeId, uint32_t, raft::Index, std::function<void()> done) override {
    Later([done](const std::string&) { done(); }, "");
  }
  int64_t last_checkpoint_s() const override { return 0; }
  void Shutdown(bool, Done done) override { Refuse(done); }

  void Forget(std::string, Done done) override { Refuse(done); }
  void GiveUp(std::vector<std::string>, std::function<void(GivenUp)> done) override {
    Refuse([done](const std::string& error) { done({.error = error, .loss = {}}); });
  }
  void Admit(Applicant, Done done) override { done("-ERR no node may join\r\n"); }
  void Drain(std::string, Done done) override { Refuse(done); }
  void Maintain(uint64_t, Done done) override { Refuse(done); }
  void Undrain(std::string, Done done) override { Refuse(done); }
  void Resize(const server::ResizeRequest&, Done done) override { Refuse(done); }

  server::RegistryStatus registry_status() const override { return {}; }
  std::vector<server::LinkStatus> PeerLinks() const override { return {}; }
  void PeerHealth(std::function<void(std::vector<server::PeerStatus>)> done) override { done({}); }
  void RebalanceStatus(Done done) override { Later(done, ""); }

  void ReplicaOf(std::optional<server::MasterAddress>, Done done) override {
    Later(done, "-ERR not simulated\r\n");
  }
  void DisconnectMaster(std::function<void(bool)> done) override { Later(done, false); }
  void AddReplica(server::SyncRequest) override {}
  void OnReplicaAcknowledged(server::ClientAddress, int64_t, int64_t) override {}
  void OnReplicaClosed(server::ClientAddress) override {}
  void DescribeReplication(std::function<void(server::ReplicationStatus)> done) override {
    Later(done, server::ReplicationStatus{});
  }

  void Change(Edit edit, Done done) override;
  void Load(Done done) override { Refuse(done); }
  void Save(Done done) override { Refuse(done); }
  void Note(server::acl::Denial) override {}
  void Denials(std::function<void(const std::deque<server::acl::Denial>&)> done) override {
    done({});
  }
  void ForgetDenials() override {}

  void Verify(uint32_t, std::function<void(const server::Verifier::Outcome&)> done) override {
    done({});
  }
  void SetActiveExpiry(bool) override {}
  void CallForeign(server::ForeignCall, std::function<void(server::ForeignOutcome)> done) override {
    Later(done, server::ForeignOutcome{server::ForeignOutcome::Failure::kConnecting, {}, {}});
  }

  const Events events_;
  server::Config config_;
  server::acl::UsersPtr users_;
  std::vector<std::function<void()>> pending_;
};

}  // namespace sim
