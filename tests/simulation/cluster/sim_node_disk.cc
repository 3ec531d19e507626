// The logs of a simulated node.
#include <algorithm>

#include "server/cluster/healing/lost_replicas.h"
#include "tests/simulation/cluster/sim_node.h"

namespace sim {

std::unique_ptr<SimExecutor> SimNode::NewExecutor(std::function<Time()> duration) {
  return std::make_unique<SimExecutor>(
      world_.queue(),
      SimExecutor::Host{.at = [this](Time at, bool on_node,
                                     EventQueue::Work work) { At(at, on_node, std::move(work)); },
                        .duration = std::move(duration),
                        .worked = [this] { OnDiskWorked(); }});
}

// Power may have failed during the operation.
void SimNode::OnDiskWorked() {
  if (!disk_->power_is_off() || dying_) return;
  dying_ = true;
  world_.queue().At(world_.queue().now(), [this, incarnation = incarnation_] {
    if (incarnation == incarnation_ && running_) LosePower();
  });
}

void SimNode::Lose(uint32_t partition, const std::string& reason) {
  const bool lives = std::any_of(records_.begin(), records_.end(), [&](const auto& record) {
    return record.partition == partition && record.state == server::ReplicaKeeper::State::kLive;
  });
  if (!lives || !lost_at_start_.emplace(partition, reason).second) return;
  Note("partition " + std::to_string(partition) + " is not used: " + reason);
  if (!disk_damaged && IsLogged(partition))
    world_.Violation(seat_, "a sound disk lost a replica: " + reason);
}

bool SimNode::OpenLogs() {
  if (may_have_lost_ || !world_.plan().logged) {
    disk_damaged = disk_damaged || may_have_lost_;
    for (const auto& record : records_) {
      if (record.partition != server::kControlGroup) Lose(record.partition, "may have forgotten");
    }
  }
  logs_.resize(world_.plan().logs);
  for (uint32_t number = 0; number < logs_.size(); ++number) {
    if (!OpenLog(number)) return false;
  }
  started_before_ = true;
  return true;
}

bool SimNode::OpenLog(uint32_t number) {
  const Plan& plan = world_.plan();
  const std::string directory = "wal/shard-00" + std::to_string(number);
  auto opened = storage::SharedLog::Open(*disk_,
                                         {.directory = directory,
                                          .segment_bytes = plan.segment_bytes,
                                          .cluster_id = "cluster",
                                          .node_id = NameOf(self()),
                                          .shard = number,
                                          .epoch = incarnation_,
                                          .must_exist = started_before_},
                                         [](uint64_t, uint64_t) {});
  if (!opened) {  // Production would drop the replicas. Here the start is retried.
    refuses_ = opened.error().what;
    return false;
  }
  Log& log = logs_[number];
  log.log = std::move(*opened);
  log.recovered = log.log->TakeRecovered();
  std::vector<uint32_t> replicas;
  for (const auto& record : records_) {
    if (record.partition % logs_.size() == number) replicas.push_back(record.partition);
  }
  for (const auto& [partition, reason] : server::FindLost(*log.log, log.recovered, replicas)) {
    Lose(partition, reason);
  }
  const auto duration = [this] {
    const Plan& drawn = world_.plan();
    const Time min = drawn.disk_min + disk_delay_min;
    const Time max = std::max(min, drawn.disk_max + disk_delay_max);
    const auto more = static_cast<Time>(random_.Below(static_cast<uint64_t>(max - min + 1)));
    if (min + more > drawn.disk_max) {
      disk_slow_until_ = std::max(disk_slow_until_, world_.queue().now() + min + more);
    }
    return min + more;
  };
  log.writes = NewExecutor(duration);
  log.writes_beside = NewExecutor(duration);
  log.prepares = NewExecutor(duration);
  log.writer = std::make_unique<server::LogWriter>(LogEvents(number));
  log.writer->Open(
      log.log.get(), disk_.get(), plan.sync_mode,
      {.writer = *log.writes, .beside = *log.writes_beside, .preparer = *log.prepares});
  return true;
}

server::LogWriter::Events SimNode::LogEvents(uint32_t number) {
  return {
      .on_safe =
          [this, number](uint64_t sequence) {
            for (auto& [id, replica] : replicas_) {
              if (id % logs_.size() != number) continue;
              // The control group always waits for a sync.
              const bool has_slots = id != server::kControlGroup;
              replica.host->OnLogSafe(has_slots ? sequence : logs_[number].log->durable_sequence());
            }
          },
      .on_failed =
          [this](const std::string& what) {
            Note("its log failed: " + what);
            EndSoon();
          },
      .on_full =
          [this, number](bool full) {
            Note(full ? "finds no space" : "finds space again");
            logs_[number].full = full;
            RefuseWrites();
          },
      .on_written = [] {}};
}

bool SimNode::has_disk_fault() const {
  const DiskFaults& faults = disk_->faults();
  return disk_delay_max > 0 || world_.queue().now() < disk_slow_until_ || DiskIsShort() ||
         faults.no_space_to_create || faults.no_space_to_write || store_->fault != nullptr;
}

// As Shard::RefuseWrites does it where there are save points.
void SimNode::RefuseWrites() {
  for (auto& [id, replica] : replicas_) {
    server::Admission refused = server::Admission::kYes;
    if (replica.host->checkpoints().failed()) refused = server::Admission::kCheckpointFailed;
    if (LogOf(id).full && IsLogged(id)) refused = server::Admission::kDiskError;
    replica.host->partition().admission().RefuseWrites(refused);
  }
}

raft::Position SimNode::LastOnDisk(uint32_t partition) {
  const auto& recovered = LogOf(partition).recovered;
  const auto found = recovered.find(partition);
  raft::Position last = found == recovered.end() ? raft::Position() : found->second.last;
  const MemoryStore::Image* image = store_->Find(partition);
  if (image != nullptr) last = std::max(last, image->info.snapshot.last);
  return last;
}

}  // namespace sim
