// The node's services for the session commands of one shard. Most run on the home shard.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/api/node_apis.h"
#include "server/api/services.h"
#include "server/info/info.h"
#include "server/node/live_config.h"
#include "server/node/log_start.h"
#include "server/node/node_overview.h"
#include "server/node/node_users.h"
#include "server/node/rebalancing.h"
#include "server/node/redis_replication.h"
#include "server/shard/shard.h"
#include "server/shard/shard_group.h"

namespace server {

// Runs the requests of one shard on the home shard, and brings the results back.
class HomeCaller {
 public:
  HomeCaller(ShardGroup& shards, size_t caller) : shards_(shards), caller_(caller) {}

  // Returns a callback for the home shard that runs `done` on the calling shard. The result arrives
  // after everything that the home shard has published before.
  template <typename Result>
  std::function<void(Result)> ReplyTo(std::function<void(Result)> done) const {
    return [this, done = std::move(done)](Result result) {
      shards_.On(caller_, [done, result](Shard&) { done(result); });
    };
  }

  template <typename Work>
  void Run(Work work) const {
    shards_.On(0, [work = std::move(work)](Shard&) { work(); });
  }

  // Never runs `work` at once, even on the home shard.
  void Post(std::function<void()> work) const { shards_[0].Post(std::move(work)); }

  // `done` gets the return value of `work`.
  template <typename Work, typename Result>
  void Call(Work work, std::function<void(Result)> done) const {
    Run([work = std::move(work), reply = ReplyTo(std::move(done))] { reply(work()); });
  }

 private:
  ShardGroup& shards_;
  const size_t caller_;
};

// Takes one shard's replication commands to the home shard.
class ShardReplication final : public ReplicationApi {
 public:
  // `node` is set before the shards run.
  ShardReplication(const HomeCaller& home, const std::unique_ptr<RedisReplication>& node)
      : home_(home), node_(node) {}

  void ReplicaOf(std::optional<MasterAddress> master, RedisReplication::Answer answer) override {
    home_.Run([this, master, reply = home_.ReplyTo(std::move(answer))] {
      node_->ReplicaOf(master, reply);
    });
  }
  void DisconnectMaster(std::function<void(bool)> done) override {
    home_.Call([this] { return node_->DisconnectMaster(); }, std::move(done));
  }
  void AddReplica(SyncRequest request) override {
    home_.Post([this, request = std::move(request)] { node_->server().Add(request); });
  }
  void OnReplicaAcknowledged(ClientAddress client, int64_t offset, int64_t synced) override {
    home_.Run([=, this] { node_->server().OnAcknowledged(client, offset, synced); });
  }
  void OnReplicaClosed(ClientAddress client) override {
    home_.Post([this, client] { node_->server().OnClosed(client); });
  }
  void DescribeReplication(std::function<void(ReplicationStatus)> done) override {
    home_.Call([this] { return node_->Describe(); }, std::move(done));
  }

 private:
  const HomeCaller& home_;
  const std::unique_ptr<RedisReplication>& node_;
};

// Runs the ACL commands of one shard on the home shard.
class ShardUsers final : public UsersApi {
 public:
  ShardUsers(const HomeCaller& home, NodeUsers& users) : home_(home), users_(users) {}

  void Change(Edit edit, Answer answer) override;
  void Load(Answer answer) override;
  void Save(Answer answer) override;
  void Note(acl::Denial denial) override;
  void Denials(std::function<void(const std::deque<acl::Denial>& all)> answer) override;
  void ForgetDenials() override;

 private:
  const HomeCaller& home_;
  NodeUsers& users_;
};

class ShardServices final : ConfigApi,
                            ReportsApi,
                            PersistenceApi,
                            MembershipApi,
                            public ClusterStatusApi,
                            public overview::OverviewApi {
 public:
  struct Parts {
    ShardGroup& shards;
    LiveConfig& config;
    NodeUsers& users;
    NodeDefinitions& definitions;
    Saves& saves;
    OrderlyShutdown& shutdown;
    Membership& membership;
    Rebalancing& rebalancing;
    StatsSampler& sampler;
    const NodeStatus& status;
    const std::unique_ptr<RedisReplication>& replication;
    NodeOverview& overview;
    LogStart& log_start;
  };

  ShardServices(const Parts& node, size_t shard)
      : node_(node),
        shard_(shard),
        home_(node.shards, shard),
        users_(home_, node.users),
        replication_(home_, node.replication) {}

  NodeServices all() { return {*this, *this, *this, *this, *this, users_, replication_, this}; }

 private:
  void ConfigGet(std::vector<std::string> patterns, int resp_version, Answer answer) override;
  void ConfigSet(Pairs pairs, bool whole_cluster, Answer answer) override;
  void ConfigRewrite(Answer answer) override;
  void ChangeDefinitions(DefinitionEdit edit, Done answer) override;
  void Info(InfoQuery query, Answer answer) override;
  void Memory(std::function<void(const MemoryReport&)> answer) override;
  void Observe(std::function<void(size_t, Observations&)> work,
               std::function<void()> done) override;
  void ResetStats() override;
  void PurgeMemory() override;
  std::string DescribeAllocator() override;
  void Checkpoint(bool with_file, Done answer) override;
  bool checkpoint_running() const override;
  void CancelSave() override;
  void ConfirmSync(raft::NodeId node, uint32_t partition, raft::Index index,
                   std::function<void()> done) override;
  int64_t last_checkpoint_s() const override;
  void Shutdown(FinalSave save, Done done) override;
  void Forget(std::string name, Done answer) override;
  void GiveUp(std::vector<std::string> names, std::function<void(GivenUp)> answer) override;
  void Admit(Applicant applicant, Done answer) override;
  void Drain(std::string name, Until until, Done answer) override;
  void Maintain(uint64_t seconds, Done answer) override;
  void Undrain(std::string name, Done answer) override;
  void Resize(const ResizeRequest& request, Done answer) override;
  RegistryStatus registry_status() const override;
  std::vector<LinkStatus> PeerLinks() const override;
  void PeerHealth(std::function<void(std::vector<PeerStatus>)> answer) override;
  void RebalanceStatus(Answer answer) override;
  void AnswerOverview(const overview::Question& question, Answer answer) override;
  void DescribeCluster(std::function<void(overview::ClusterFacts)> answer) override;
  overview::MemoryLimit DescribeLimit() const override;
  overview::Gauges OverviewGauges() const override;

  const Parts node_;
  const size_t shard_;
  const HomeCaller home_;
  ShardUsers users_;
  ShardReplication replication_;
};

}  // namespace server
