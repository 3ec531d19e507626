// Runs real ClientSessions without I/O, for the simulator, the fuzzer and unit tests.
//
// Its shards share one thread and exchange messages through mailboxes. The caller adds the
// partitions, sets the time, and decides when messages are delivered and node services answer.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "tests/simulation/session/sim_services.h"
#include "tests/simulation/session/sim_shard.h"

namespace sim {

enum class ServerMode { kSingle, kCluster, kForwarding, kOneRedis };

class SimServer {
 public:
  static constexpr uint64_t kShardsMax = 256;

  struct Options {
    ServerMode mode = ServerMode::kSingle;
    uint32_t shards = 1;
    uint32_t partitions = 1;
    bool transactions = false;  // The cluster has adopted transactions across partitions.
    uint64_t batch_ns = 0;      // The time that commands appear to take. Long pipelines yield.
    std::function<void(SimShard&)> on_posted = {};  // The shard needs one more Deliver.
    std::function<void(const std::string&)> on_bug = {};
    uint64_t id = 1;  // A shard's coordinator has the id `id * kShardsMax + index`.
    SimRouter::Send send_call = {};
    // Sees each step that a coordinator sends, and returns false to drop it.
    std::function<bool(uint32_t partition, server::Deferred& step)> on_step = {};
  };

  explicit SimServer(Options options);

  const Options& options() const { return options_; }
  std::deque<SimShard>& shards() { return shards_; }
  SimShard& ShardOf(uint32_t partition) { return shards_[partition % options_.shards]; }
  SimServices& services() { return services_; }
  server::Subscribers& subscribers() { return subscribers_; }
  server::SharedScripts& scripts() { return scripts_; }

  void SetTime(const server::IterationTime& time);
  void SetTopology(const server::TopologyPtr& topology);
  // Client ids count from 1.
  void Accept(const std::shared_ptr<SimConnection>& connection, uint32_t shard,
              server::ClientOrigin origin = {});

  server::PartitionHost& AddHost(std::unique_ptr<server::PartitionHost> host);
  void RemoveHost(server::PartitionHost& host);
  void ServeWaiters();
  // The hosts' owner passes these on.
  void OnReady(const std::vector<uint64_t>& waiters);
  void OnGatesFailed(server::PartitionHost& host, raft::Index above, server::GateFailure failure);

  bool has_work() const;  // Another event loop iteration is needed.
  bool idle() const;      // See SimShard.
  void Check(const server::ClientSession& session) const;  // Reports a broken invariant.
  void ReportBug(uint64_t client, std::string_view text) const;

 private:
  std::shared_ptr<const server::Settings> WithMode(server::Settings settings) const;
  void SetSettings(const server::Settings& settings);
  void SetUsers(const server::acl::UsersPtr& users);

  const Options options_;
  server::NodeCounters counters_;
  server::CommandNames names_;
  server::Subscribers subscribers_;
  server::SharedScripts scripts_;
  SimServices services_;
  std::deque<SimShard> shards_;
  SimShard* serving_ = nullptr;  // The shard whose waiters OnReady reports.
  uint64_t last_client_ = 0;
};

}  // namespace sim
