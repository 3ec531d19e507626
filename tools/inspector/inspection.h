// All that a data directory says of itself, read without changing anything.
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
  std::string error;       // It cannot be read at all, and what follows is empty.
  uint64_t tail_mark = 0;  // The newest segment in use, as the mark says; 0: none.
  std::vector<SegmentReport> segments;
  std::vector<storage::Error> damage;  // As a start would find it.
  bool lost_partitions = false;        // Partitions that are not here may have been lost.
  std::map<storage::PartitionId, storage::PartitionLog> partitions;
};

struct CheckpointReport {
  std::optional<storage::CheckpointInfo> info;
  std::string damage;  // Why it cannot be used, as far as it was read.
  uint64_t rows = 0;   // These three only if all of it was read.
  uint64_t bytes = 0;  // Of keys and values.
  bool verified = false;
};

// What a start would make of a partition.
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
  std::string checkpoints_damage;  // Of the database as a whole.
  std::map<storage::PartitionId, CheckpointReport> checkpoints;

  bool IsSound() const;
  // Of all partitions that a log or a checkpoint knows.
  std::map<storage::PartitionId, ReplayReport> Replays() const;
};

struct Options {
  std::string path;
  bool verify = false;  // Reads checkpoints row by row too; logs are always read whole.
  // What is being read, and how far it is; may be null.
  std::function<void(const std::string& what, uint64_t done, uint64_t total)> progress;
  // Every sound record, as it lies; may be null.
  std::function<void(uint32_t log, uint64_t segment, uint64_t offset,
                     const storage::BatchHeader& batch, const storage::Record& record)>
      on_record;
};

// True when a process uses the directory now.
bool IsInUse(const std::string& path);
// False for a directory that holds nothing of a node's.
bool IsDataDirectory(const std::string& path);
Inspection Inspect(storage::Disk& disk, const Options& options);

}  // namespace inspector
