// SAVE, BGSAVE and Redis's save points: a checkpoint of the whole node, and `dbfilename` from it.
//
// Partitions also take checkpoints by themselves when their logs grow.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/clock.h"
#include "server/info/node_status.h"
#include "server/platform/config/settings.h"
#include "server/transfer/backup/checkpoint_set.h"
#include "server/transfer/redis/rdb_export.h"
#include "storage/disk/temporary_file.h"

namespace server {

// Where `dbfilename` is written. The two functions that take it block.
struct DumpLocation {
  std::string path;
  std::string data_directory;  // Its file `saved` identifies the last dump.
};

// Identifies the contents of an RDB file. It is empty if the file cannot be read.
std::string FingerprintOfDump(const std::string& path);

// Whether the file is the last one that this instance has written.
bool IsLastDump(const DumpLocation& location);

// Fills `file`, renames it and returns its size. Unless the file that it replaces is the last dump,
// that is kept under another name: it may be the only copy of data that was never loaded here.
storage::Result<uint64_t> WriteDump(CheckpointReaders checkpoints, const ExportOptions& options,
                                    storage::TemporaryFile& file, const DumpLocation& location,
                                    ExportProgress& progress);

class Saves {
 public:
  using Done = std::function<void(std::string error)>;
  enum class Cause { kCommand, kSavePoint, kShutdown, kRewrite };
  static constexpr const char* kAlreadyRunning = "a checkpoint is under way";

  // `worker` is set before the shards run.
  Saves(const Settings& settings, ShardGroup& shards, const std::unique_ptr<RdbWorker>& worker)
      : settings_(settings), shards_(shards), worker_(worker) {}

  void Tick(uint64_t now_ms);
  void Cancel() { progress_.cancelled = true; }  // Makes a running save fail soon.

  void ResetStats() { count_ = 0; }

  // Any shard may call the rest. `done` runs on the shard `caller`, and gets the first error.
  RdbWorker& worker() { return *worker_; }
  void Start(size_t caller, Cause cause, const Done& done);
  SaveStatus status() const;

 private:
  // The partitions of one shard.
  struct Contents {
    // The checkpoint of each must reach this index, or it lacks writes from before the save.
    std::map<uint32_t, raft::Index> partitions;
    std::string error;  // One of them would be missing or outdated.
  };

  static Contents BeginOn(Shard& shard);
  void TakeCheckpoints(const std::vector<Contents>& contents,
                       const Maintenance::OnCheckpointed& done);
  static std::string FindOutdated(Shard& shard, const Contents& contents);
  void Run(Cause cause, const Done& done);
  std::expected<std::vector<uint32_t>, std::string> PartitionsToSave(
      const std::vector<Contents>& contents, const discovery::PartitionMap& before) const;
  void WriteFile(const ChoosePartitions& choose, const Done& done);
  void OnEnded(bool ok, bool counts);
  bool HasUnsavedFlush() const;
  void RestartSavePoints(uint64_t changes);

  const Settings& settings_;
  ShardGroup& shards_;
  const std::unique_ptr<RdbWorker>& worker_;

  ExportProgress progress_;
  std::atomic<uint64_t> total_keys_ = 0;  // 0 unless the file is being written.
  std::atomic<bool> running_ = false;
  std::atomic<int64_t> began_s_ = 0;
  std::atomic<int64_t> last_s_ =
      base::ReadUnixSeconds();  // As in Redis, the start counts as a save.
  std::atomic<int64_t> last_took_s_ = -1;
  std::atomic<uint64_t> count_ = 0;
  std::atomic<bool> file_failed_ = false;

  // Only the home shard uses these.
  uint64_t checked_ms_ = 0;
  uint64_t flushes_at_start_ = 0;  // Of the last save.
  uint64_t saved_ms_ = 0;
  uint64_t saved_changes_ = 0;  // In the checkpoint of a save point, but in no RDB file.
  uint64_t retry_ms_ = 0;
};

}  // namespace server
