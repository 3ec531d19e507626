#include "server/node/log_redistribution.h"

#include <algorithm>
#include <cassert>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/parse_number.h"
#include "server/platform/logging/logging.h"
#include "server/shard/shard_group.h"
#include "storage/disk/failpoint.h"
#include "storage/wal/open_log.h"

namespace server {
namespace {

constexpr size_t kCopiedPieceBytes = 256 << 10;

storage::Status NotCopied(storage::Code code, std::string why) {
  return std::unexpected(storage::Error{code, std::move(why)});
}

storage::Status WritePending(storage::SharedLog& log, bool sync) {
  while (auto job = log.TakeJob(sync)) {
    job->Run();
    if (storage::Status status = log.Complete(std::move(job)); !status) return status;
  }
  if (log.HasPending()) return NotCopied(storage::Code::kNoSpace, "the disk is full");
  return {};
}

// Copies each partition that changes its log into the new one. The copies are durable strays then.
class LogCopier {
 public:
  LogCopier(storage::DataDirectory& directory, storage::Disk& disk,
            storage::SharedLog::Options options, uint32_t logs)
      : directory_(directory),
        disk_(disk),
        options_(std::move(options)),
        logs_before_(directory.meta().logs),
        logs_after_(logs),
        logs_(std::max(logs_before_, logs_after_)) {}

  storage::Status Run() {
    // The next OpenLog would discard the copies along with the log.
    if (!directory_.meta().failed_logs.empty())
      return NotCopied(storage::Code::kIo, "a log has failed");
    if (storage::Status status = OpenSources(); !status) return status;
    if (storage::Status status = CheckReplicas(); !status) return status;
    if (storage::Status status = CheckSpace(); !status) return status;
    for (uint32_t index = 0; index < logs_after_; ++index) {
      if (storage::Status status = Fill(index); !status) return status;
    }
    return {};
  }

 private:
  struct Log {
    std::unique_ptr<storage::SharedLog> file;  // Null if the log does not exist.
    std::map<storage::PartitionId, storage::SharedLog::Recovered> recovered;
  };

  Log& SourceOf(uint32_t partition) { return logs_[ShardOf(partition, logs_before_)]; }

  storage::Status Open(uint32_t index) {
    options_.shard = index;
    auto log = storage::OpenLog(directory_, disk_, index, options_, nullptr);
    if (!log) return std::unexpected(log.error());
    // The next Open may report only the loss, and not its cause.
    for (const storage::Error& damage : (*log)->damage())
      logging::Error("log {}: {}", index, damage.what);
    logs_[index].recovered = (*log)->TakeRecovered();
    logs_[index].file = std::move(*log);
    return {};
  }

  // Strays count as moving too: one that the new number makes valid must be overwritten.
  storage::Status OpenSources() {
    for (uint32_t index = 0; index < logs_before_; ++index) {
      const bool exists = directory_.meta().made_logs.contains(index) ||
                          disk_.Exists(directory_.WalDirectory(index));
      if (!exists) continue;
      if (storage::Status status = Open(index); !status) return status;
      for (const auto& [partition, recovered] : logs_[index].recovered) moving_.insert(partition);
    }
    for (const storage::ReplicaRecord& replica : directory_.meta().replicas)
      moving_.insert(replica.partition);
    std::erase_if(moving_, [this](uint32_t partition) {
      return ShardOf(partition, logs_before_) == ShardOf(partition, logs_after_);
    });
    return {};
  }

  // A copy would look complete, and its replica could vote twice in a term.
  storage::Status CheckReplicas() {
    for (const storage::ReplicaRecord& replica : directory_.meta().replicas) {
      const Log& source = SourceOf(replica.partition);
      if (!moving_.contains(replica.partition) || !source.file) continue;
      const auto found = source.recovered.find(replica.partition);
      if (found == source.recovered.end() ? source.file->lost_partitions()
                                          : found->second.corrupt) {
        return NotCopied(
            storage::Code::kCorrupt,
            "the log of partition " + std::to_string(replica.partition) + " is damaged or missing");
      }
    }
    return {};
  }

  // Each log needs room for its next segment, and a new log for its first one too.
  storage::Status CheckSpace() {
    uint64_t bytes = 0;
    for (uint32_t index = 0; index < logs_after_; ++index)
      bytes += options_.segment_bytes * (logs_[index].file ? 1 : 2);
    for (const uint32_t partition : moving_) {
      const storage::SharedLog::Recovered state = StateOf(partition);
      if (state.first == 0) continue;
      bytes += SourceOf(partition).file->bytes_since(partition) +
               (state.last.index - state.start.index) * storage::RecordBytes(1);
    }
    const storage::Result<storage::DiskSpace> space = disk_.Space(directory_.path());
    if (!space || space->available_bytes >= bytes) return {};
    return NotCopied(storage::Code::kNoSpace,
                     "that needs " + std::to_string(bytes) + " free bytes on the disk");
  }

  // CheckReplicas has shown that no replica needs a corrupt state.
  storage::SharedLog::Recovered StateOf(uint32_t partition) {
    const Log& source = SourceOf(partition);
    const auto found = source.recovered.find(partition);
    if (found == source.recovered.end() || found->second.corrupt) return {};
    return found->second;
  }

  storage::Status Fill(uint32_t index) {
    if (!logs_[index].file) {
      if (storage::Status status = Open(index); !status) return status;
    }
    storage::SharedLog& log = *logs_[index].file;
    for (const uint32_t partition : moving_) {
      if (ShardOf(partition, logs_after_) != index) continue;
      if (storage::Status status = Copy(partition, log); !status) return status;
    }
    if (storage::Status status = WritePending(log, /*sync=*/true); !status) return status;
    log.AppendSyncMarker();  // Damage to the last copy must not look like a torn write.
    if (storage::Status status = WritePending(log, /*sync=*/true); !status) return status;
    if (index >= logs_before_) logs_[index].file.reset();  // Frees its buffers and addresses.
    return {};
  }

  storage::Status Copy(uint32_t partition, storage::SharedLog& to) {
    const storage::SharedLog::Recovered state = StateOf(partition);
    to.Reset(partition, state.start, state.hard_state);
    for (raft::Index next = state.start.index + 1; next <= state.last.index;) {
      const storage::SharedLog& from = *SourceOf(partition).file;
      const std::vector<raft::Entry> entries = from.Read(partition, next, kCopiedPieceBytes);
      if (entries.empty()) {
        assert(from.read_error());  // Recovery has found the entry.
        return std::unexpected(*from.read_error());
      }
      to.AppendEntries(partition, entries);
      if (storage::Status status = WritePending(to, /*sync=*/false); !status) return status;
      next += entries.size();
    }
    return {};
  }

  storage::DataDirectory& directory_;
  storage::Disk& disk_;
  storage::SharedLog::Options options_;
  const uint32_t logs_before_;
  const uint32_t logs_after_;
  std::vector<Log> logs_;
  std::set<uint32_t> moving_;
};

// Empties the logs beyond the number in node.meta. Their folders stay.
storage::Status RemoveSurplusLogs(storage::DataDirectory& directory, storage::Disk& disk) {
  const auto names = disk.List(directory.path() + "/wal");
  if (!names && names.error().code == storage::Code::kNotFound) return {};
  if (!names) return std::unexpected(names.error());
  for (const std::string& name : *names) {
    const auto index = base::ParseNumber<uint32_t>(name.substr(name.find('-') + 1));
    if (!index || *index < directory.meta().logs) continue;
    const std::string folder = directory.WalDirectory(*index);
    if (!disk.Exists(folder)) continue;  // The name is not that of a log.
    if (storage::Status status = storage::RemoveFiles(disk, folder); !status) return status;
  }
  return {};
}

storage::NodeMeta WithLogs(storage::NodeMeta meta, uint32_t logs) {
  meta.logs = logs;
  for (std::set<uint32_t>* marks : {&meta.made_logs, &meta.failed_logs})
    marks->erase(marks->lower_bound(logs), marks->end());
  return meta;
}

}  // namespace

storage::Status RedistributeLogs(storage::DataDirectory& directory, storage::Disk& disk,
                                 const storage::SharedLog::Options& options, uint32_t logs) {
  storage::Status ready = RemoveSurplusLogs(directory, disk);  // A crash may have left some.
  const storage::NodeMeta& meta = directory.meta();
  if (logs == meta.logs) return {};
  // Otherwise only groups that never leave log 0 have a log: the control group, or a single server.
  const bool copies = meta.keeps != storage::Keeps::kNothing && !meta.cluster.empty();
  logging::Info("the partitions move from {} to {} threads", meta.logs, logs);
  if (ready && copies) ready = LogCopier(directory, disk, options, logs).Run();
  if (ready) {
    storage::NodeMeta changed = WithLogs(meta, logs);
    for (uint32_t index = 0; copies && index < logs; ++index) changed.made_logs.insert(index);
    storage::Failpoint("logs.before_commit");
    if (storage::Status status = directory.Save(changed); !status) return status;
    storage::Failpoint("logs.after_commit");
  } else {
    logging::Warn("the partitions stay on {} threads until the next start: {}", meta.logs,
                  ready.error().what);
  }
  if (storage::Status status = RemoveSurplusLogs(directory, disk); !status)
    logging::Warn("an unused log stays until the next start: {}", status.error().what);
  return {};
}

std::map<storage::PartitionId, storage::SharedLog::Recovered> DropStrays(storage::SharedLog& log,
                                                                         uint32_t index,
                                                                         uint32_t logs) {
  std::map<storage::PartitionId, storage::SharedLog::Recovered> own;
  for (const auto& [partition, state] : log.TakeRecovered()) {
    if (ShardOf(partition, logs) == index) {
      own.emplace(partition, state);
    } else if (state.corrupt || state.first != 0 || state.start.index != 0 ||
               state.hard_state.term != 0) {
      log.Reset(partition, {}, raft::HardState());
    }
  }
  return own;
}

}  // namespace server
