// The node's services for the session commands of one shard. Most run on the home shard.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "server/admin/info.h"
#include "server/commands/api/services.h"
#include "server/node/live_config.h"
#include "server/node/rebalancing.h"
#include "server/node/shard_replication.h"
#include "server/node/shard_users.h"

namespace server {

class ShardServices final : ConfigApi, ReportsApi, PersistenceApi, MembershipApi, ClusterStatusApi {
 public:
  struct Parts {
    ShardGroup& shards;
    LiveConfig& config;
    NodeUsers& users;
    NodeDocuments& documents;
    Saves& saves;
    OrderlyShutdown& shutdown;
    Membership& membership;
    Rebalancing& rebalancing;
    StatsSampler& sampler;
    const NodeStatus& status;
    const std::unique_ptr<RedisReplication>& replication;
  };

  ShardServices(const Parts& node, size_t shard)
      : node_(node),
        shard_(shard),
        home_(node.shards, shard),
        users_(home_, node.users),
        replication_(home_, node.replication) {}

  NodeServices all() { return {*this, *this, *this, *this, *this, users_, replication_}; }

 private:
  void ConfigGet(std::vector<std::string> patterns, int resp_version, Answer answer) override;
  void ConfigSet(Pairs pairs, Answer answer) override;
  void ConfigRewrite(Answer answer) override;
  void ChangeDocuments(DocumentEdit edit, Done answer) override;
  void Info(std::vector<std::string> sections, const ClientRoute& client, Answer answer) override;
  void Memory(std::function<void(const MemoryReport&)> answer) override;
  void Observe(std::function<void(size_t, Observations&)> work,
               std::function<void()> done) override;
  void ResetStats() override;
  void PurgeMemory() override;
  std::string DescribeAllocator() override;
  void Checkpoint(bool with_file, Done answer) override;
  bool checkpoint_running() const override;
  int64_t last_checkpoint_s() const override;
  void Shutdown(bool save, Done done) override;
  void Forget(std::string name, Done answer) override;
  void GiveUp(std::vector<std::string> names, std::function<void(GivenUp)> answer) override;
  void Drain(std::string name, Done answer) override;
  void Undrain(std::string name, Done answer) override;
  RegistryStatus registry_status() const override;
  std::vector<LinkStatus> PeerLinks() const override;
  void PeerHealth(std::function<void(std::vector<PeerStatus>)> answer) override;
  void RebalanceStatus(Answer answer) override;

  const Parts node_;
  const size_t shard_;
  const HomeCaller home_;
  ShardUsers users_;
  ShardReplication replication_;
};

}  // namespace server
