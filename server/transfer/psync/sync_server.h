// Serves SYNC and PSYNC (docs/internals/psync.md). The stream exists only while it has replicas,
// and for repl-backlog-ttl afterwards.
//
// Events only change state and schedule Advance, which runs between commands. It alone removes
// links, so that no callback destroys its caller.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "server/transfer/backup/snapshot_source.h"
#include "server/transfer/psync/feed_source.h"
#include "server/transfer/psync/replica_queue.h"

namespace server {

class SyncServer {
 public:
  explicit SyncServer(RdbWorker& worker);

  // No command may be running during these two.
  void Add(SyncRequest request);
  void OnClosed(ClientAddress client);
  void OnAcknowledged(ClientAddress client, int64_t offset, int64_t synced);

  void OnFunctionsChanged();
  void OnDefinitionsChanged();
  void Tick(uint64_t now_ms);

  // Disconnects all replicas. They need a full synchronisation afterwards.
  void EndStream(std::string_view reason);
  // After a promotion: lets the old master and its replicas resume at `previous`.
  void ContinueStream(const MasterPosition& previous);
  // The position from which a promoted replica can continue this server's data, if there is one.
  std::optional<MasterPosition> Position() const;

  bool HasSentAll() const;
  ReplicationStatus Describe() const;
  void ResetStats() { syncs_ = {}; }

 private:
  discovery::SlotSet SlotsToServe() const;
  void StartStream(ChangeStream::Origin origin);
  bool CanResume(const SyncRequest& request) const;
  bool IsAhead(const SyncRequest& request) const;
  void ContinueOtherStream(const SyncRequest& request);
  void CheckStream();
  void Schedule();
  void Advance();
  void OnSecond(uint64_t now_ms);
  int64_t CountGoodReplicas() const;

  RdbWorker& worker_;
  ShardLoop& loop_;
  HostTable& hosts_;
  SnapshotSource snapshots_;
  FeedSource feeds_;
  ExportCalls calls_;
  std::unique_ptr<ChangeStream> stream_;
  TopologyPtr checked_topology_;
  ReplicaQueue replicas_;
  ReplicaQueue backups_;  // They do not depend on the stream.
  ReplicationStatus::Syncs syncs_;
  bool scheduled_ = false;
  uint64_t second_ms_ = 0;
  uint64_t pinged_ms_ = 0;
  uint64_t followed_ms_ = 0;  // When the stream last had a replica; 0 if it never had one.
};

}  // namespace server
