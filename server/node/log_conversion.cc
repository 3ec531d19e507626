#include "server/node/log_conversion.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/system_random.h"
#include "server/cluster/membership/registry.h"
#include "server/partition/host/partition_host.h"
#include "server/platform/logging/logging.h"
#include "server/shard/replicas/partition_settings.h"

namespace server {
namespace {

// Runs one replica without clients, peers, threads or a clock.
class OfflineReplica final : HostOwner, Executor, raft::Transport {
 public:
  OfflineReplica(const HostOptions& options, storage::SharedLog& log,
                 storage::CheckpointStore& store)
      : host_(options, {*this, *this, &store, &log, *this}) {}

  // See CheckpointSchedule::Conclude. Returns kCorrupt if the replica's files are damaged.
  storage::Status Conclude() {
    CheckpointSchedule& checkpoints = host_.checkpoints();
    checkpoints.on_ended = [this](PartitionHost&, const CheckpointSaver::Result& result) {
      if (!result.error.empty()) Fail(storage::Code::kIo, result.error);
    };
    host_.Load();
    checkpoints.Conclude();
    for (RunJobs(); !result_; RunJobs()) {
      if (host_.shortage().WantsTick()) {
        Fail(storage::Code::kIo,
             "its data does not fit into memory: add memory, or start with 'appendonly yes' and "
             "delete keys");
        continue;
      }
      checkpoints.Tick();
      host_.Flush();
      checkpoints.Advance(storage::Capture::kBulkBytes);
    }
    return *result_;
  }

 private:
  void Fail(storage::Code code, const std::string& what) {
    result_.emplace(std::unexpected(storage::Error{code, what}));
  }
  void RunJobs() {
    for (; !jobs_.empty(); jobs_.pop_front()) jobs_.front()();
  }
  void Run(std::function<void()> work, std::function<void()> done) override {
    jobs_.push_back(std::move(work));
    jobs_.push_back(std::move(done));
  }

  void OnConcluded(PartitionHost&, const raft::Position&) override { result_.emplace(); }
  void OnLost(PartitionHost&, const std::string& reason) override {
    Fail(storage::Code::kCorrupt, reason);
  }
  void Report(PartitionHost& host, bool error, const std::string& event) override {
    if (error) logging::Error("partition {} {}", host.id(), event);
  }
  void Send(raft::NodeId, raft::Message) override {}
  void OnActive(PartitionHost&) override {}
  void OnGatesOpened(PartitionHost&) override {}
  void OnGatesFailed(PartitionHost&, raft::Index, GateFailure) override {}
  void OnRoleChanged(PartitionHost&) override {}
  void OnReady(const std::vector<uint64_t>&) override {}
  std::string MovedError(uint16_t, raft::NodeId, bool) const override { return {}; }

  std::deque<std::function<void()>> jobs_;
  std::optional<storage::Status> result_;
  PartitionHost host_;
};

storage::Status SyncAndTrim(storage::Disk& disk, storage::SharedLog& log) {
  while (auto job = log.TakeJob(/*sync=*/true)) {
    job->Run();
    if (storage::Status status = log.Complete(std::move(job)); !status) return status;
  }
  for (const std::string& path : log.TakeObsoleteSegments()) {
    if (storage::Status status = disk.Remove(path); !status) return status;
  }
  return {};
}

}  // namespace

storage::Status ConvertLog(const Settings& settings, raft::NodeId self, storage::Disk& disk,
                           storage::SharedLog& log, storage::CheckpointStore& store,
                           base::MemoryBudget& memory) {
  HostOptions options{.partition = {.memory = memory}};
  options.partition.raft.id = self;
  options.partition.thresholds = LiveOptionsOf(settings, 1).thresholds;
  options.initial.voters = {self};  // In a cluster, a lost replica's configuration is never used.
  for (const auto& [partition, recovered] : log.TakeRecovered()) {
    if (partition == kControlGroup && settings.cluster_enabled) continue;
    if (recovered.corrupt) continue;
    if (recovered.last.index == 0) {  // Even an empty log records the checkpoint that it follows.
      log.Reset(partition, {}, raft::HardState());
      continue;
    }
    logging::Info("partition {} moves its log into a checkpoint (appendonly no)", partition);
    options.partition.id = partition;
    options.partition.hash_seed = base::RandomBits();
    options.recovered = recovered;
    storage::Status status = OfflineReplica(options, log, store).Conclude();
    if (status) {
      log.Reset(partition, {}, raft::HardState());
    } else if (status.error().code == storage::Code::kCorrupt) {
      logging::Error("partition {} {}", partition, status.error().what);
    } else {
      return status;
    }
  }
  return SyncAndTrim(disk, log);
}

}  // namespace server
