// Reads and describes a data directory without changing it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/checkpoint/checkpoint_store.h"
#include "storage/disk/data_directory.h"
#include "storage/disk/file.h"
#include "storage/wal/partition_log.h"
#include "tools/inspector/segment_scan.h"

namespace inspector {

struct LogReport {
  uint32_t number = 0;
  std::string directory;
  std::string error;       // Set if the log is unreadable. The fields below are then empty.
  uint64_t tail_mark = 0;  // The newest segment in use, as the mark says; 0: none.
  std::vector<SegmentReport> segments;
  std::vector<storage::Error> damage;  // The damage that recovery would find.
  bool lost_partitions = false;        // Unlisted partitions may have been lost.
  std::map<storage::PartitionId, storage::PartitionLog> partitions;
};

struct CheckpointReport {
  std::optional<storage::CheckpointInfo> info;
  std::string damage;  // Why it cannot be used, as far as it was read.
  uint64_t rows = 0;   // These three are set only if the whole checkpoint was read.
  uint64_t bytes = 0;  // The size of keys and values.
  bool verified = false;
};

// How a server would recover a partition at startup.
struct ReplayReport {
  enum class Verdict {
    kNothing,
    kReplays,
    kCheckpointHoldsAll,
    kGap,
    kLogDamaged,
    kCheckpointLost
  };
  Verdict verdict = Verdict::kNothing;
  raft::Index from = 0;  // Entries that would be replayed, as they are committed.
  raft::Index to = 0;
  uint64_t bytes = 0;
};

struct Inspection {
  std::string path;
  std::optional<storage::NodeMeta> meta;
  std::string meta_damage;
  std::vector<LogReport> logs;
  std::string checkpoints_damage;  // Damage to the database as a whole.
  std::map<storage::PartitionId, CheckpointReport> checkpoints;

  bool IsSound() const;
  // Covers every partition that appears in a log or a checkpoint.
  std::map<storage::PartitionId, ReplayReport> Replays() const;
};

struct Options {
  std::string path;
  bool verify = false;  // Reads checkpoints row by row too; logs are always read whole.
  // Reports the current item and its progress; may be null.
  std::function<void(const std::string& what, uint64_t done, uint64_t total)> progress;
  // Receives every intact record in file order; may be null.
  std::function<void(uint32_t log, uint64_t segment, uint64_t offset,
                     const storage::WriteBatchHeader& batch, const storage::Record& record)>
      on_record;
};

// True when a process uses the directory now.
bool IsInUse(const std::string& path);
// False if the directory contains none of a node's files.
bool IsDataDirectory(const std::string& path);
Inspection Inspect(storage::Disk& disk, const Options& options);

}  // namespace inspector
