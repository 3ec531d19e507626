// CONFIG SET appendonly yes: gives a running single server a log, while its clients keep working.
//
//   1. A checkpoint saves the keys, so that the second one is short.
//   2. The log begins after the last entry. A start would still drop it.
//   3. A second checkpoint reaches the beginning of the log.
//   4. The log is marked as complete, and the setting changes.
//
// So after a crash the server has either a checkpoint and no log, or both without a gap. It runs on
// the home shard.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/node/live_config.h"
#include "server/node/node_storage.h"
#include "server/transfer/backup/rdb_worker.h"

namespace server {

class LogStart {
 public:
  // `worker` is set before the shards run.
  LogStart(LiveConfig& config, NodeStorage& storage, const std::unique_ptr<RdbWorker>& worker)
      : config_(config), storage_(storage), worker_(worker) {}

  // Whether this CONFIG SET is valid and turns the log on. Run must then precede LiveConfig::Set.
  bool IsAskedBy(const ConfigApi::Pairs& pairs);
  // `done` gets the text of an error reply, or an empty string. A later call resumes a failed one.
  using Done = std::function<void(const std::string& error)>;
  void Run(Done done);

 private:
  void CheckpointThen(void (LogStart::*next)());
  void Begin();
  void Complete();
  void Finish(const std::string& cause);

  LiveConfig& config_;
  NodeStorage& storage_;
  const std::unique_ptr<RdbWorker>& worker_;
  std::vector<Done> waiters_;
  std::map<uint32_t, raft::Index> begins_after_;  // By partition. Empty until step 2.
};

}  // namespace server
