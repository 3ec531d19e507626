// A machine that runs the real server::Node, and sees its replicas through the node's instruments.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/cluster/membership/registry.h"
#include "server/partition/host/partition_host.h"
#include "server/shard/instruments.h"
#include "tests/simulation/workloads/stage.h"

namespace sim {

// A partition's id, and a number that tells its group from the retired ones with that id.
using GroupId = std::pair<uint32_t, uint64_t>;

// One partition on one node, with the state that the checks keep for it.
struct WatchedReplica {
  server::Shard* shard = nullptr;
  server::PartitionHost* host = nullptr;
  GroupId group;
  raft::Index recovered_last = 0;  // The last log index when the replica was opened.
  raft::Term led_term = 0;
  raft::Index checked_commit = 0;
  raft::Position checked_last = {};
  raft::Index terms_after = 0;    // terms[0] belongs to the entry after this index.
  std::vector<raft::Term> terms;  // The log's terms at the last check.
  std::pair<raft::Term, discovery::SlotEpoch> checked_slots;
  std::pair<uint64_t, uint64_t> checked_chunk;  // With its attempt.
  raft::Index read_for_evictions = 0;
  uint64_t needed_bytes = 0;  // See EvictionWatch.
};

class NodeMachine;

// A step of a transaction or of a move that is about to leave its shard.
struct Step {
  NodeMachine& node;
  uint32_t shard;
  uint32_t partition;
  server::Deferred& command;
};

// All but OnEnded run on the node's threads, and must not end a process.
class NodeObserver {
 public:
  virtual ~NodeObserver() = default;
  virtual void OnRegistry(NodeMachine& /*node*/) {}
  virtual void OnFlushed(NodeMachine& /*node*/, WatchedReplica& /*replica*/) {}
  virtual void OnSlotsMoved(NodeMachine& /*node*/, const server::PartitionHost& /*source*/,
                            discovery::SlotEpoch /*epoch*/) {}
  virtual bool OnStep(const Step& /*step*/) { return true; }  // False drops it.
  virtual void OnEnded(NodeMachine& /*node*/) {}
};

class NodeMachine final : public Machine, private server::Instruments {
 public:
  NodeMachine(Stage& stage, Seat seat, const std::vector<NodeObserver*>& observers);

  raft::NodeId self() const { return self_; }      // That of the last process.
  bool has_joined() const { return has_joined_; }  // It has seen itself in a registry, at any time.
  // These three are empty unless the process runs.
  const std::optional<server::Registry>& registry() const { return registry_; }
  const std::map<uint32_t, WatchedReplica>& replicas() const { return replicas_; }
  const std::vector<server::Shard*>& shards() const { return shards_; }
  const WatchedReplica* replica(uint32_t partition) const;
  bool Leads(uint32_t partition) const;
  bool OwesReplies() const;
  uint64_t ReservedBytes() const;
  const std::string& log() const { return log_; }  // The messages of all its processes.

  // These post to a shard, and do nothing unless it runs.
  void Post(uint32_t shard, std::function<void()> task);
  void Submit(uint32_t shard, uint32_t partition, const server::Deferred& step);
  void TransferLeadership(uint32_t partition, raft::NodeId to);
  void StartCheckpoint(uint32_t partition);

  SettingTexts settings;  // See Stage::settings.

 private:
  // Machine
  int Main() override;
  void OnEnded(std::optional<int> exit_code) override;
  void OnLogged(bool is_error, const std::string& line) override;

  // server::Instruments
  void Adjust(server::HostOptions& options) override;
  void Adjust(server::HostLiveOptions& options) override;
  void Adjust(server::WorkspaceOptions& options) override;
  void Adjust(server::ReplicaUse& use) override;
  void Adjust(server::ReplyRoom& room) override;
  void AdjustIoThreads(size_t& count, size_t most) override;
  void OnRegistry(const server::Registry& registry) override;
  void OnStarted(server::Shard& shard) override;
  void OnStopped(server::Shard& shard) override;
  void OnOpened(server::Shard& shard, server::PartitionHost& host,
                const server::HostOptions& options) override;
  void OnFlushed(server::PartitionHost& host) override;
  void OnLost(server::PartitionHost& host, const std::string& reason) override;
  void OnClosing(server::PartitionHost& host) override { replicas_.erase(host.id()); }
  void OnSlotsMoved(server::PartitionHost& host, discovery::SlotEpoch epoch) override;
  bool OnStep(server::Shard& shard, uint32_t partition, server::Deferred& step) override;

  Stage& stage_;
  const std::vector<NodeObserver*>& observers_;
  raft::NodeId self_ = raft::kNobody;
  std::string log_;
  std::map<std::pair<uint32_t, raft::NodeId>, uint64_t> foundings_;  // By replica: see GroupId.
  bool has_joined_ = false;
  std::optional<server::Registry> registry_;
  uint64_t reply_rooms_ = 0;
  size_t io_threads_ = 0;
  std::map<uint32_t, WatchedReplica> replicas_;
  std::vector<server::Shard*> shards_;
  uint64_t errors_at_start_ = 0;  // Of the disk.
};

using Nodes = std::vector<std::unique_ptr<NodeMachine>>;

}  // namespace sim
