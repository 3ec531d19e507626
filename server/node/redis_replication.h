// The node's role in Redis's replication: always a master for SYNC, and a replica after REPLICAOF.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "server/node/live_config.h"
#include "server/transfer/psync/master_link.h"
#include "server/transfer/psync/sync_server.h"

namespace server {

class RedisReplication {
 public:
  using Answer = std::function<void(std::string reply)>;

  RedisReplication(RdbWorker& worker, LiveConfig& config,
                   std::function<void(const std::string& what)> on_fatal);

  // A transaction may be running. The new role applies to its next command.
  void ReplicaOf(const std::optional<MasterAddress>& master, const Answer& answer);
  bool DisconnectMaster() { return link_ && link_->Disconnect(); }
  void StopFollowing() { link_.reset(); }  // For a shutdown.

  void OnFunctionsChanged();
  void Tick(uint64_t now_ms);
  bool idle() const { return !link_ || link_->idle(); }
  ReplicationStatus Describe() const;

  SyncServer& server() { return server_; }
  DataLoader& loader() { return loader_; }

 private:
  void Follow(const MasterAddress& master, PartitionHost& host);
  void Promote(const Answer& answer);

  RdbWorker& worker_;
  ShardLoop& loop_;
  HostTable& hosts_;
  LiveConfig& config_;
  SyncServer server_;
  DataLoader loader_;
  std::unique_ptr<MasterLink> link_;  // Null on a master.
};

}  // namespace server
