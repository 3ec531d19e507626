// Passes the events of a shard's replicas to the services that handle them, and to the node.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/client/output_queue.h"
#include "server/shard/replicas/partition_meter.h"
#include "server/shard/replicas/replicas.h"

namespace server {

class ReplicaDispatch final : public Replicas::Owner {
 public:
  ReplicaDispatch(Shard& shard, ReplicaEvents& node);

  PartitionMeter& meter() { return meter_; }

  void OnOpened(PartitionHost& host) override;
  void OnFlushed(PartitionHost& host) override;
  void OnClosing(PartitionHost& host) override;
  void OnClosed(uint32_t partition, std::vector<Deferred> waiting) override;

  // Replies and commands.
  void OnActive(PartitionHost& host) override;
  void OnGatesOpened(PartitionHost& host) override;
  void OnGatesFailed(PartitionHost& host, raft::Index above, GateFailure failure) override;
  void OnReady(const std::vector<uint64_t>& waiters) override;
  int64_t Publish(ChannelKind kind, std::string_view channel, std::string_view message) override;
  int64_t CountReceivers(ChannelKind kind, std::string_view channel) override;
  void OnOverdue(PartitionHost& host, const Overdue& transaction) override;
  void SubmitTo(PartitionHost& host, uint32_t partition, Deferred command) override;
  void ScheduleMoveStep(const std::function<void()>& step) override;
  void OnSlotsMoved(PartitionHost& host, discovery::SlotEpoch epoch) override;
  void OnNotifications(PartitionHost& host, const std::vector<KeyNotification>& all) override;
  scripting::Engine* scripts() override;
  void OnRan(const Request& request, uint64_t ticks, bool is_nested) override;
  void BeginRemoteCall(const PartitionCall& call) override;
  void EndRemoteCall(const PartitionCall& call, const KeyCounts& lookups, std::string_view reply,
                     const BlockRequest* block) override;
  std::optional<DownloadTicket> Offer(const LentValue& value) override;
  void OnLookups(uint64_t hits, uint64_t misses) override;
  void OnNested(const Command& command, uint64_t ticks, std::string_view error) override;
  void OnAudited(const NestedAudit& audit) override;
  base::Stamp Moment() override;
  std::string MovedError(uint16_t slot, raft::NodeId leader, bool encrypted) const override;
  bool TakeElsewhere(PartitionHost& host, raft::NodeId leader, Deferred& command) override;

  // Roles and membership.
  void OnRoleChanged(PartitionHost& host) override;
  void OnShortage(PartitionHost& host, const std::string& cause) override;
  void OnSettled(PartitionHost& host) override;
  void OnRecreated(PartitionHost& host) override { node_.OnRecreated(host.id()); }
  void OnStranded(PartitionHost& host, const std::optional<Stranded>& stranded) override {
    node_.OnStranded(host.id(), stranded);
  }
  void OnConcluded(PartitionHost& host, const raft::Position& last) override;
  void OnLost(PartitionHost& host, const std::string& reason) override;
  void Report(PartitionHost& host, bool error, const std::string& event) override;

  // Snapshots and digests.
  bool AdmitBulk(raft::NodeId node) override;
  void OnBulkEnded(raft::NodeId node, bool ok) override;
  bool TakeMoveBytes(size_t bytes) override;
  RedisReplicas FindRedisReplicas() override;
  uint64_t RoomOnReplicas(uint32_t partition, uint64_t bytes) override;
  bool DiskIsShort() const override;
  uint32_t ProtocolVersionOf(raft::NodeId node) const override;
  void SendDigest(PartitionHost& host, raft::NodeId to, const std::string& report) override;

 private:
  void FailReplies(const GateError& error);
  void StoreMovedKeys(PartitionHost& host);
  void CheckpointAfterPurge(PartitionHost& host);

  Shard& shard_;
  ShardLoop& loop_;
  ReplicaEvents& node_;
  std::map<uint32_t, discovery::SlotEpoch> stored_moves_;  // The last one of each partition.
  std::set<uint32_t> purging_;  // The partitions that are deleting keys which have moved away.
  PartitionMeter meter_;
};

}  // namespace server
