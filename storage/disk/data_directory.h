// The directory that holds all of a node's data: locked against a second process, with the few
// facts that a node must remember about itself.
//
//   <dir>/LOCK         held with flock while the process lives
//   <dir>/node.meta    the facts below, replaced as a whole
//   <dir>/reserve      space that is given up when there is none left for what must be written
//   <dir>/wal/, <dir>/checkpoints/
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "raft/core/types.h"
#include "storage/disk/file.h"
#include "storage/result.h"

namespace storage {

// One replica that this node has, or is getting rid of.
struct ReplicaRecord {
  enum class State : uint8_t {
    kLive,    // Its log knows all that it promised.
    kWiping,  // What its log and checkpoint hold is on its way out.
    kLost,    // It may have forgotten something: it must not vote as if it had not.
  };
  uint32_t partition = 0;
  uint16_t generation = 0;  // Of its Raft id.
  State state = State::kLive;
  // The first members of its group, for one that was there from the beginning. Empty: it joined,
  // and learns from the others who is a member.
  std::vector<raft::NodeId> founders = {};
  bool operator==(const ReplicaRecord&) const = default;
};

std::string_view WordOf(ReplicaRecord::State state);  // "live", "wiping", "lost".

// What is left of an acknowledged write, whatever its peers have.
enum class Keeps : uint8_t {
  kAlways,   // All, also after a power loss (appendfsync always).
  kLater,    // What was synced in time (everysec, no).
  kNothing,  // Nothing after any restart (appendonly no).
};

struct NodeMeta {
  std::string node_id;          // 40 hexadecimal digits, drawn at the first start; never changes.
  std::string cluster_id;       // Empty until known.
  uint32_t logs = 1;            // Shared logs; fixed at the first start (`partition % logs`).
  uint64_t starts = 0;          // Counts process starts, this one included.
  std::string boot_id;          // Of the machine's boot in which the node last ran.
  bool clean_shutdown = true;   // False while a process runs.
  Keeps keeps = Keeps::kLater;  // Of what the process that runs, or ran last, acknowledges.
  // A process has ended, or the machine went down under it, in a way that its `keeps` did not
  // cover. Stays until MarkComplete, over any number of starts.
  bool may_have_lost = false;
  std::string cluster;  // The membership document; opaque here.
  std::vector<ReplicaRecord> replicas;
  std::set<uint32_t> made_logs;  // Were opened once: one that is not there was lost.
  // Logs of which a write or a sync failed, and which have not been replaced since.
  std::set<uint32_t> failed_logs;
  uint64_t election_timeout_ms = 0;  // For how long its voters' promises last; 0: not known.
  bool operator==(const NodeMeta&) const = default;
};

class DataDirectory {
 public:
  struct Options {
    std::string path;
    uint32_t logs = 1;            // For a new directory; an existing one keeps its own.
    std::string boot_id;          // This boot's; CurrentBootId() outside of tests.
    Keeps keeps = Keeps::kLater;  // From now on.
  };

  // Creates what is missing. kInvalid, with a message for a person, when another process uses the
  // directory, or when it is not one of ours or of a newer version.
  static Result<std::unique_ptr<DataDirectory>> Open(Disk& disk, const Options& options);
  ~DataDirectory();
  DataDirectory(const DataDirectory&) = delete;
  DataDirectory& operator=(const DataDirectory&) = delete;

  const std::string& path() const { return path_; }
  std::string WalDirectory(uint32_t log) const;  // <dir>/wal/shard-000
  std::string CheckpointDirectory() const { return path_ + "/checkpoints"; }

  bool is_new() const { return is_new_; }
  const NodeMeta& meta() const { return meta_; }
  // Durable when it returns. The node id and the number of logs must not change.
  Status Save(const NodeMeta& meta);
  // A failed log must not be used again, also not by the next process: what its files show may not
  // be on disk. If this cannot be saved, SharedLog::Open still counts only what it writes and syncs
  // anew, so nothing is promised twice; but nobody asks the peers for it either.
  Status MarkLogFailed(uint32_t log);
  Status MarkLogReplaced(uint32_t log);
  Status MarkLogsMade(const std::set<uint32_t>& logs);  // These too, beside those known before.
  // Space for a start on a full disk: a few small files. KeepReserve makes it again, as large as
  // there is space for.
  void ReleaseReserve();
  void KeepReserve();
  // Nothing is missing (all was synced when it was acknowledged) or has come back from the peers.
  Status MarkComplete();
  // The last thing that a process does, once all its logs are synced.
  Status MarkCleanShutdown();

 private:
  DataDirectory(Disk& disk, std::string path) : disk_(disk), path_(std::move(path)) {}

  Status Write(const std::string& text);
  Status Lock();
  Status Load(const Options& options);

  Disk& disk_;
  std::string path_;
  int lock_ = -1;
  bool is_new_ = false;
  NodeMeta meta_;
};

std::string CurrentBootId();

// The document's text, and back. For DataDirectory, and for tools that look at one.
std::string EncodeNodeMeta(const NodeMeta& meta);
Result<NodeMeta> DecodeNodeMeta(std::string_view text);

}  // namespace storage
