// The directory that holds all of a node's data: locked against a second process, with the few
// facts that a node must remember about itself.
//
//   <dir>/LOCK         held with flock while the process lives
//   <dir>/node.meta    the facts below, replaced as a whole
//   <dir>/reserve      space that is released for essential writes when the disk is full
//   <dir>/wal/, <dir>/checkpoints/
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "storage/disk/file.h"
#include "storage/result.h"

namespace storage {

// A replica that this node holds or is removing.
struct ReplicaRecord {
  enum class State : uint8_t {
    kLive,    // Its log holds all its votes and acknowledged entries.
    kWiping,  // Its log and checkpoint are being removed.
    kLost,    // It may have lost state, and must not vote as if it were complete.
  };
  uint32_t partition = 0;
  uint16_t generation = 0;  // Part of its Raft id.
  State state = State::kLive;
  // The Raft ids of the initial members. Empty for a replica that joined later, which learns the
  // membership from its peers.
  std::vector<uint64_t> founders = {};
  bool operator==(const ReplicaRecord&) const = default;
};

std::string_view WordOf(ReplicaRecord::State state);  // "live", "wiping", "lost".

// The durability of acknowledged writes on this node alone.
enum class Keeps : uint8_t {
  kAlways,   // All survive, even a power loss (appendfsync always).
  kLater,    // Synced writes survive (everysec, no).
  kNothing,  // None survive a restart (appendonly no).
};

struct NodeMeta {
  std::string node_id;          // 40 hexadecimal digits, drawn at the first start; never changes.
  std::string cluster_id;       // Empty until known.
  uint32_t logs = 1;            // Shared logs. It decides which log holds a partition.
  uint64_t starts = 0;          // Counts process starts, this one included.
  std::string boot_id;          // The machine's boot in which the node last ran.
  bool clean_shutdown = true;   // False while a process runs.
  Keeps keeps = Keeps::kLater;  // Applies to the current or most recent process.
  // A process or the machine stopped in a way that `keeps` did not cover. The flag persists across
  // restarts until MarkComplete.
  bool may_have_lost = false;
  std::string cluster;  // The membership document; opaque here.
  std::vector<ReplicaRecord> replicas;
  std::set<uint32_t> made_logs;  // Logs that were created. A missing one was lost.
  // Logs that had a failed write or sync and have not been replaced since.
  std::set<uint32_t> failed_logs;
  uint64_t election_timeout_ms = 0;  // The duration of its voters' promises; 0 if unknown.
  bool operator==(const NodeMeta&) const = default;
};

class DataDirectory {
 public:
  struct Options {
    std::string path;
    uint32_t logs = 1;            // For a new directory; an existing one keeps its own.
    std::string boot_id;          // This boot's; CurrentBootId() outside of tests.
    Keeps keeps = Keeps::kLater;  // The durability of this process.
  };

  // Creates missing files. Returns kInvalid with a readable message if the directory is in use by
  // another process, is not a LoomCache directory, or has a newer version.
  static Result<std::unique_ptr<DataDirectory>> Open(Disk& disk, const Options& options);
  DataDirectory(const DataDirectory&) = delete;
  DataDirectory& operator=(const DataDirectory&) = delete;

  const std::string& path() const { return path_; }
  std::string WalDirectory(uint32_t log) const;  // <dir>/wal/shard-000
  std::string CheckpointDirectory() const { return path_ + "/checkpoints"; }

  bool is_new() const { return is_new_; }
  const NodeMeta& meta() const { return meta_; }
  // Durable when it returns. The node id must not change. Another number of logs moves
  // partitions to other logs, which must hold their records already.
  Status Save(const NodeMeta& meta);
  // A failed log must not be reused, even after a restart: its files may show data that is not on
  // disk. If the mark cannot be saved, SharedLog::Open still trusts only data that it rewrites and
  // syncs. No promise is then made twice, but the node does not recover from its peers either.
  Status MarkLogFailed(uint32_t log);
  Status MarkLogReplaced(uint32_t log);
  Status MarkLogsMade(const std::set<uint32_t>& logs);  // Adds to the known logs.
  // Frees space for the few small files that a start on a full disk needs. KeepReserve re-creates
  // the reserve, as far as space allows.
  void ReleaseReserve();
  void KeepReserve();
  // Records that no data is missing: all acknowledged writes were synced or recovered from peers.
  Status MarkComplete();
  // Call this last, once all logs are synced.
  Status MarkCleanShutdown();

 private:
  DataDirectory(Disk& disk, std::string path) : disk_(disk), path_(std::move(path)) {}

  Status Write(const std::string& text);
  Status Lock();
  Status Load(const Options& options);

  Disk& disk_;
  std::string path_;
  std::unique_ptr<File> lock_;  // The file is never removed, because that would race.
  bool is_new_ = false;
  NodeMeta meta_;
};

// Convert node.meta to and from text, for DataDirectory and inspection tools.
std::string EncodeNodeMeta(const NodeMeta& meta);
Result<NodeMeta> DecodeNodeMeta(std::string_view text);

}  // namespace storage
