// One thread with one event loop. It builds its services and calls them in the right order.
//
// An event only marks what it has touched. At the end of the iteration, the shard seals and
// replicates the partitions' changes, writes the log, and sends replies and frames, each once.
// Shards share nothing but mailboxes and SharedState (docs/internals/threads.md).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "server/shard/clients/channels.h"
#include "server/shard/clients/client_ports.h"
#include "server/shard/clients/tracking.h"
#include "server/shard/maintenance.h"
#include "server/shard/peers/count_exchange.h"
#include "server/shard/peers/download_exchange.h"
#include "server/shard/peers/peer_calls.h"
#include "server/shard/peers/peer_dispatch.h"
#include "server/shard/replicas/replica_dispatch.h"
#include "server/shard/replicas/sync_requests.h"
#include "server/shard/router.h"
#include "server/shard/script_host.h"
#include "server/shard/shard_exchange.h"
#include "server/shard/shard_health.h"
#include "server/shard/tick_schedule.h"
#include "server/transaction/coordinator/coordinator.h"

namespace server {

class Shard {
 public:
  Shard(ShardGroup& group, ShardState state, const NodeEvents& node);
  ~Shard();

  void Run();  // Returns after Stop.
  void Stop() { loop_.events().Stop(); }

  // Runs `task` on this shard. Any thread may call it.
  void Post(std::function<void()> task) { loop_.mailbox().Post(std::move(task)); }

  void SetSettings(std::shared_ptr<const Settings> settings);
  void SetTopology(TopologyPtr topology);
  void ResetStats();

  ShardLoop& loop() { return loop_; }
  ShardGroup& group() { return loop_.group(); }
  uint32_t index() const { return loop_.index(); }
  ShardState& state() { return loop_.state(); }
  const Settings& settings() const { return loop_.settings(); }
  uint64_t monotonic_ms() const { return loop_.monotonic_ms(); }
  ShardStats& stats() { return loop_.stats(); }
  CommandStats& command_stats() { return command_stats_; }
  CountExchange& counts() { return counts_; }
  SyncRequests& sync_requests() { return sync_requests_; }
  Services& services() { return services_; }
  HostTable& hosts() { return hosts_; }
  ShardLog& log() { return log_; }
  Replicas& replicas() { return replicas_; }
  Maintenance& maintenance() { return maintenance_; }
  ShardHealth& health() { return health_; }
  Peers& peers() { return peers_; }
  Router& router() { return router_; }
  CallSender& call_sender() { return call_sender_; }
  Coordinator& coordinator() { return coordinator_; }
  PeerCalls& peer_calls() { return peer_calls_; }
  DownloadExchange& download_exchange() { return download_exchange_; }
  Clients& clients() { return clients_; }
  ClientPorts& ports() { return ports_; }
  ShardExchange& exchange() { return exchange_; }
  Channels& channels() { return channels_; }
  Tracking& tracking() { return tracking_; }
  ScriptHost& scripts() { return scripts_; }

 private:
  bool EndIteration();
  void OnTick();
  void SubmitStep(uint32_t partition, Deferred step);
  bool IsIdle();
  void KeepAwake();
  uint64_t RestMs();
  void OnClientClosed(const Session& session);
  void ServeWhileBusy();

  // Several of these keep references to later ones, which they do not use until Run.
  ShardOwner& node_;
  ShardLoop loop_;
  CommandStats command_stats_;
  CountExchange counts_{*this};
  SyncRequests sync_requests_{*this};
  HostTable hosts_;
  ShardLog log_;
  PeerDispatch peer_dispatch_;
  Peers peers_;
  ReplicaDispatch replica_dispatch_;
  Replicas replicas_;
  Maintenance maintenance_;
  ShardHealth health_;
  Router router_;
  CallSender call_sender_;
  PeerCalls peer_calls_;
  DownloadExchange download_exchange_{loop_, peers_};
  ShardExchange exchange_;
  Coordinator coordinator_;
  Clients clients_;
  ClientPorts ports_;
  Channels channels_;
  Tracking tracking_;
  ScriptHost scripts_;
  Services services_;
  std::vector<PreparedCommand> spare_batch_;
  const SessionContext session_context_;
  Timer tick_;
  TickSchedule schedule_;
};

}  // namespace server
