// The node's data directory, checkpoint store and logs, and what they contained at the start.
//
// A function that returns false has logged the cause.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/node/growth.h"
#include "server/shard/shard_group.h"
#include "storage/checkpoint/tiering/tiered_store.h"
#include "storage/disk/data_directory.h"
#include "storage/disk/file.h"
#include "storage/wal/shared_log.h"

namespace server {

class NodeStorage {
 public:
  using Recovered = storage::SharedLog::Recovered;

  NodeStorage(const Settings& settings, ShardGroup& shards)
      : settings_(settings), shards_(shards) {}

  // Locks the directory, opens the checkpoint store, and gives each thread a log if it can.
  bool Open();
  // Reads the logs and hands them to the shards, which must exist. The first node of a cluster that
  // grows becomes its member here.
  bool OpenLogs(const Growth& growth);
  // For a running single server without a log; see LogStart. The next start drops a log that was
  // begun and not completed.
  bool BeginLog();
  bool CompleteLog();
  uint32_t logs() const;               // Their number once OpenLogs has run.
  bool HasDataOfSingleServer() const;  // Call it only while the node has no cluster.

  // These write node.meta.
  bool SaveMeta(const storage::NodeMeta& meta);
  // Call it before weaker durability settings take effect. The next start must know that
  // acknowledged writes may be missing.
  bool SaveDurability();
  bool MarkComplete();  // Clears NodeMeta::may_have_lost.
  void MarkLog(uint32_t log, bool failed);
  void MarkCleanShutdown();

  // The replicas whose data on disk must not be used, with the reasons.
  const std::map<uint32_t, std::string>& lost_at_start() const { return lost_at_start_; }
  // Returns null if the log had no record of the partition at the start.
  const Recovered* FindRecovered(uint32_t partition) const;
  raft::Position LastOnDisk(uint32_t partition) const;
  void OnWiped(uint32_t partition) { recovered_[shards_.IndexOf(partition)].erase(partition); }
  // The replica's successor begins with the checkpoint alone, and ignores the log.
  void OnConcluded(uint32_t partition);

  const storage::NodeMeta& meta() const { return directory_->meta(); }
  const std::string& path() const { return directory_->path(); }
  bool is_writable() const { return !overlay_; }
  storage::Disk& disk() { return *disk_; }
  storage::TieredStore& store() { return *store_; }
  // Any thread may read these two after Open.
  const std::string& node_id() const { return node_id_; }
  raft::NodeId self() const { return self_; }

 private:
  void LogOtherData(const std::string& dir) const;
  bool OpenStore();
  bool FollowThreads();
  storage::SharedLog::Options LogOptions(uint32_t index) const;
  bool OpenLog(uint32_t index);
  bool ConvertLogs();
  bool may_found() const;
  bool DropIgnoredData();
  bool DropLog();
  std::string begun_log_marker() const { return path() + "/log-incomplete"; }
  bool FoundCluster(const Growth& growth);
  void ReleaseEntriesOfSingleServer(storage::SharedLog& log);
  void MarkLost(uint32_t partition, const std::string& reason);
  void MarkUnsyncedLost();

  const Settings& settings_;
  ShardGroup& shards_;
  std::unique_ptr<storage::Disk> overlay_;  // Set if the directory cannot be written.
  storage::Disk* disk_ = &storage::SystemDisk();
  std::unique_ptr<storage::DataDirectory> directory_;
  std::unique_ptr<storage::TieredStore> store_;
  std::string node_id_;
  raft::NodeId self_ = raft::kNobody;
  std::vector<std::map<storage::PartitionId, Recovered>> recovered_;  // By log.
  std::map<uint32_t, std::string> lost_at_start_;
};

}  // namespace server
