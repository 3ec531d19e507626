// A leader's side of a snapshot of the whole cluster: it takes checkpoints at the cut, and serves
// their rows (docs/internals/psync.md).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "server/partition/replica/snapshot_rows.h"
#include "server/transfer/backup/export_messages.h"
#include "server/transfer/backup/rdb_worker.h"

namespace server {

class SnapshotSource {
 public:
  explicit SnapshotSource(RdbWorker& worker) : worker_(worker) {}

  ExportReply Serve(const ExportRequest& request);
  void Tick();

 private:
  enum class Stage { kPreparing, kPrepared, kCutting, kCut, kOpen };
  struct Rows;
  struct Part {
    discovery::SlotEpoch epoch = 0;
    raft::Position cut = {};
    std::shared_ptr<Rows> rows = nullptr;
  };
  using Parts = std::map<uint32_t, Part>;
  struct Snapshot {
    Stage stage = Stage::kPreparing;
    std::string error = {};
    uint64_t began_ms = 0;  // By the slow clock, like the next.
    uint64_t named_ms = 0;
    Parts parts = {};
  };
  using SnapshotPtr = std::shared_ptr<Snapshot>;
  // What a shard has found out about one partition.
  struct Finding {
    uint32_t partition = 0;
    raft::Position position = {};
    std::string_view error = {};
    bool is_running = false;
  };

  SnapshotPtr Prepare(const ExportRequest& request);
  void Cut(const SnapshotPtr& snapshot, const TransactionId& lock);
  void AwaitCheckpoints(const SnapshotPtr& snapshot);
  void Open(const SnapshotPtr& snapshot);
  ExportReply ServeRows(const SnapshotPtr& snapshot, const ExportRequest& request);
  void ReadAhead(const SnapshotPtr& snapshot, const std::shared_ptr<Rows>& rows);
  // Runs `visit` for each partition on its shard. `done` runs unless the snapshot has failed.
  void OnHosts(const SnapshotPtr& snapshot,
               const std::function<Finding(Shard&, PartitionHost&)>& visit,
               const std::function<void(const std::vector<Finding>&)>& done);

  RdbWorker& worker_;
  std::map<uint64_t, SnapshotPtr> snapshots_;
  base::Lifetime lifetime_;
};

}  // namespace server
