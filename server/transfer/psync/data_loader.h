// Replaces all data of a single server by Redis's, while clients get LOADING.
//
// The new keys bypass the log. They become a full checkpoint at the log's last index, so a crash
// leaves either the old data or the new. The old keys leave memory first, and return from their own
// checkpoint if the load fails.
//
// Logging the keys would write them twice, and a crash would leave a part of them. But followers
// get no keys that bypass the log, so a cluster cannot load data in this way.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/lifetime.h"
#include "server/transfer/backup/rdb_worker.h"
#include "server/transfer/redis/redis_data.h"

namespace server {

class DataLoader {
 public:
  struct Job {
    std::string name;  // For the log.
    std::function<storage::Result<RedisData>(const LoadOptions&, LoadProgress&)> load;  // Blocks.
    std::function<void(const std::string& error)> done;  // It runs before LOADING ends.
    bool durable = true;                                 // False in a read-only directory.
    bool unsaved = true;     // The keys count as changes for the save points.
    bool may_evict = false;  // If the policy allows it for all keys.
  };
  struct Events {
    std::function<void()> on_started;
    std::function<void(const std::string& what)> on_fatal;
  };

  DataLoader(RdbWorker& worker, Events events)
      : worker_(worker),
        loop_(worker.loop()),
        hosts_(worker.hosts()),
        services_(worker.home().services()),
        events_(std::move(events)) {}
  ~DataLoader() { progress_->cancelled = true; }

  // The partition must be serving, and no job may be running.
  void Start(Job job);
  void Tick(uint64_t now_ms);
  bool running() const { return static_cast<bool>(job_.load); }
  LoadStatus status() const;

 private:
  void SaveOldData();
  void Load();
  void OnLoaded(storage::Result<RedisData> data);
  void WriteCheckpoint();
  void Install();
  void RestoreOldData(const std::string& error);
  void LoadOldData(const std::string& error, uint64_t deadline_ms);
  void Finish(const std::string& error);
  PartitionHost& host() { return *hosts_.Find(0); }
  Partition& partition() { return host().partition(); }
  CheckpointSchedule& checkpoints() { return host().checkpoints(); }

  RdbWorker& worker_;
  ShardLoop& loop_;
  HostTable& hosts_;
  Services& services_;
  const Events events_;
  Job job_;
  std::shared_ptr<LoadProgress> progress_ = std::make_shared<LoadProgress>();
  std::shared_ptr<RedisData> data_;  // The worker uses it while it writes the checkpoint.
  raft::SnapshotInfo snapshot_;
  LoadStatus status_;
  uint64_t began_ms_ = 0;
  uint64_t logged_ms_ = 0;
  base::Lifetime lifetime_;
  Worker thread_{"load"};  // Clients wait for it, so it has the normal priority.
  ShardExecutor executor_{thread_, loop_.mailbox()};
};

}  // namespace server
