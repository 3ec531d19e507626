// Stops the node in stages: save if requested, hand over leaderships, ask clients to move, sync the
// logs, send the last replies, and conclude the replicas of a cache that stays warm.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "server/api/node_apis.h"
#include "server/node/saves.h"

namespace server {

class OrderlyShutdown {
 public:
  using FinalSave = PersistenceApi::FinalSave;
  using Done = std::function<void(std::string error)>;
  using FinishOutput = std::function<bool()>;  // True once replicas and HTTP clients are served.

  OrderlyShutdown(const Settings& settings, ShardGroup& shards, Saves& saves,
                  FinishOutput finish_output)
      : settings_(settings),
        shards_(shards),
        saves_(saves),
        finish_output_(std::move(finish_output)) {}

  void OnSignal(int signal);
  // SHUTDOWN. `done` gets an empty string once the logs are synced. If it gets an error, the node
  // keeps running.
  void Request(FinalSave save, Done done);
  // Skips all stages, and makes the exit code 1.
  void Abort(const std::string& what);
  void Tick(uint64_t now_ms);

  bool stopping() const { return stage_ != Stage::kServing; }
  // Until this is true, a failed save can cancel the shutdown.
  bool irrevocable() const { return stage_ > Stage::kSaving; }
  int exit_code() const { return exit_code_; }
  bool keeps_warm() const { return keeps_warm_; }  // See RdbWorker::MayStopWarm.

 private:
  enum class Stage {
    kServing,
    kSaving,
    kHandingOver,
    kMoving,
    kSyncing,
    kReplying,
    kClosing,
    kConcluding,
    kDone
  };

  void Begin(FinalSave save);
  void PauseWrites(bool paused);
  bool FinishWrites();
  void Save();
  void Notify(const std::string& error);
  void BeginHandOver();
  void HandOver();
  void MoveClients();
  void SyncLogs();
  void FinishReplies();
  void CloseClients();
  void Conclude();
  bool FinishLastOutput();
  void Finish();
  void AskShards(const std::function<bool(Shard&)>& is_done, std::function<void(bool all)> then);
  void Enter(Stage stage);
  uint64_t stage_ms() const { return now_ms_ - stage_began_ms_; }

  const Settings& settings_;
  ShardGroup& shards_;
  Saves& saves_;
  const FinishOutput finish_output_;
  Stage stage_ = Stage::kServing;
  std::vector<Done> waiters_;
  int exit_code_ = 0;
  bool saving_ = false;
  bool keeps_warm_ = false;
  bool asking_shards_ = false;
  uint64_t now_ms_ = 0;
  uint64_t stage_began_ms_ = 0;
  uint64_t last_busy_ms_ = 0;     // The time of the last client activity.
  uint64_t commands_before_ = 0;  // The command count at that time.
  uint64_t finishing_since_ms_ = 0;
};

}  // namespace server
