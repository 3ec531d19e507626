// The node's services for the session commands of one shard. Most run on the home shard.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "server/commands/api/services.h"
#include "server/node/shard_users.h"

namespace server {

class Node;

class ShardServices final : ConfigApi, ReportsApi, PersistenceApi, MembershipApi, ClusterStatusApi {
 public:
  ShardServices(Node& node, Shard& shard) : node_(node), shard_(shard), users_(node, shard) {}

  NodeServices all() { return {*this, *this, *this, *this, *this, users_}; }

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
  void Checkpoint(Done answer) override;
  bool checkpoint_running() const override;
  int64_t last_checkpoint_s() const override;
  void Shutdown(bool save, Done done) override;
  void Forget(std::string name, Done answer) override;
  void Drain(std::string name, Done answer) override;
  void Undrain(std::string name, Done answer) override;
  RegistryStatus registry_status() const override;
  std::vector<LinkStatus> PeerLinks() const override;
  void PeerHealth(std::function<void(std::vector<PeerStatus>)> answer) override;
  void RebalanceStatus(Answer answer) override;

  Node& node_;
  Shard& shard_;
  ShardUsers users_;
};

}  // namespace server
