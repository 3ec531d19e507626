// A shard's write-ahead log and its threads.
//
// If the log fails, its replicas are closed, and their peers restore them into a new log. The
// partitions of other shards keep serving.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/commands/observing/histogram.h"
#include "server/partition/host/host_table.h"
#include "server/partition/replica/log_writer.h"
#include "server/shard/shard_loop.h"

namespace server {

class ShardLog {
 public:
  struct Options {
    storage::Disk* disk = nullptr;
    storage::SharedLog::Options log;
  };
  struct Events {
    std::function<void(uint64_t sequence)> on_safe;  // See LogWriter.
    std::function<void()> on_failed;                 // The replicas in it must be closed.
    std::function<void()> on_full_changed;
  };
  // Removes a closed replica's entries and checkpoint. `done(true)` says that this is durable.
  struct Wipe {
    uint32_t partition;
    storage::CheckpointStore* store;
    std::function<void(bool ok)> done;
  };

  ShardLog(ShardLoop& loop, HostTable& hosts, ShardOwner& node, Events events);
  ~ShardLog();

  // `partitions` are those that have records in it. A null `log` counts as failed.
  void Open(std::unique_ptr<storage::SharedLog> log, const Options& options,
            std::set<uint32_t> partitions);
  void SetClusterId(const std::string& id);
  // Returns the log for a replica that is being opened, or null if this shard has none.
  storage::SharedLog* Join(uint32_t partition);
  // After a failure, it waits until the log has been re-created.
  void StartWipe(const Wipe& wipe);
  void Tick();
  // After the event loop has ended. Returns false if an acknowledged write is not on disk.
  bool Stop();

  LogWriter& writer() { return writer_; }
  const storage::SharedLog* get() const { return log_.get(); }
  bool failed() const { return recovery_.has_value(); }
  bool full() const { return full_; }
  // The size of the entries that the log has to keep: now, and after the last checkpoint.
  uint64_t bytes() const;
  uint64_t base_bytes() const { return base_bytes_; }
  void OnCheckpoint() { base_bytes_ = bytes(); }
  const Histogram& sync_times() const { return sync_times_; }

 private:
  struct Threads;
  // A failed log stays untouched until every replica in it is to be wiped, because other nodes lead
  // them. Until then it is the best copy that this node has.
  struct Recovery {
    std::vector<Wipe> wipes;
    bool awaits_wipe = false;  // It has replicas and could not be opened. One wipe then suffices.
    bool reopening = false;
    uint64_t next_try_ms = 0;
  };

  void StartWriter();
  void OnFailed(const std::string& what);
  void OnFull(bool full);
  void DropCheckpoint(const Wipe& wipe);
  bool MayRecreate() const;
  void Recreate();
  void OnRecreated(storage::Result<std::unique_ptr<storage::SharedLog>> log);

  ShardLoop& loop_;
  HostTable& hosts_;
  ShardOwner& node_;
  const Events events_;
  Options options_;
  std::unique_ptr<storage::SharedLog> log_;
  std::unique_ptr<Threads> threads_;
  LogWriter writer_;
  std::set<uint32_t> partitions_;
  std::optional<Recovery> recovery_;
  bool full_ = false;
  uint64_t base_bytes_ = 0;
  Histogram sync_times_;
};

}  // namespace server
