// One LoomCache process. It builds its parts, and starts, ticks and stops them in order.
//
// The parts run on the home shard's thread, unless a comment says otherwise. They refer to the
// settings in `config_`, which CONFIG SET changes in place. Other threads must use their shard's
// copy.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "server/node/compression_watch.h"
#include "server/node/memory_watch.h"
#include "server/node/node_audit.h"
#include "server/node/shard_reports.h"
#include "server/node/shard_services.h"
#include "server/node/startup.h"
#include "server/node/takeover.h"
#include "server/node/tier_watch.h"

namespace server {

class HttpServer;
class MasterService;

class Node final : ShardOwner, NodeStatus {
 public:
  explicit Node(Config config, Instruments* instruments = nullptr);
  ~Node() override;

  // Opens the data directory and binds the ports. Logs the cause if it returns false.
  bool Open(const Growth& growth);
  int Run();  // Serves until shutdown, and returns the exit code.

 private:
  // ShardOwner
  NodeServices ServicesFor(Shard& shard) override;
  bool formed() const override { return membership_.formed(); }
  void OnMemory(const MemoryShares& shares) override;
  void MarkLog(uint32_t log, bool failed) override;
  void OnFatal(const std::string& what) override;
  void OnTick(uint64_t monotonic_ms) override;
  bool idle() const override;

  // NodeStatus
  NodeSummary Summary() const override;
  bool stopping() const override { return shutdown_.stopping(); }
  ReplicationStatus Replication() const override { return replication_->Describe(); }
  http::ReadyFacts ReadyFacts() const override;
  std::vector<PeerStatus> PeerHealth() const override { return membership_.PeerHealth(); }
  std::optional<RebalanceStatus> Rebalance() const override { return rebalancing_.Status(); }

  NodeUsers::Events UserEvents();
  bool BindPorts();
  void Serve();
  ListenGate::Stage StartStage() const;
  void ListenFirst(Shard& first);
  void OnListening();
  void StopParts();
  void PaceLog(uint64_t now_ms);
  bool loading() const;

  Config config_;
  const Settings& settings_ = config_.settings();
  struct Start {
    std::string config_file;  // A copy that any thread may read.
    int64_t time_s;
  };
  const Start start_{config_.file(), base::ReadUnixSeconds()};
  Takeover takeover_;
  NodeStorage storage_;
  Certificates certificates_;
  NodeUsers users_;
  LiveConfig live_config_;
  LogStart log_start_{live_config_, storage_, rdb_worker_};
  NodeAudit audit_{shards_, storage_};
  Saves saves_;
  OrderlyShutdown shutdown_;
  NodeDefinitions definitions_;
  NodeReplicas replicas_;
  Membership membership_;
  Rebalancing rebalancing_;
  ReplicaReports replica_reports_;
  PeerReports peer_reports_;
  MemoryWatch memory_watch_{live_config_, shards_};
  Probes probes_{*this, shards_};
  NodeOverview overview_{{shards_, *this, membership_, definitions_, probes_}};
  StartWatch start_watch_{settings_, probes_};
  std::vector<std::unique_ptr<ShardServices>> services_;  // By shard.
  // The shards use the parts above, so they are destroyed first. The parts do not use the shards
  // before Open.
  ShardGroup shards_;
  std::unique_ptr<HttpServer> http_;               // Null without http-port.
  std::unique_ptr<MasterService> master_service_;  // Null without master-service.
  std::unique_ptr<RdbWorker> rdb_worker_;
  std::optional<CompressionWatch> compression_watch_;
  std::optional<TierWatch> tier_watch_;
  std::unique_ptr<RedisReplication> replication_;
  ListenGate listen_gate_;
  uint64_t paced_ms_ = 0;
};

}  // namespace server
