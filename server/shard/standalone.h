// The state that nodes with cluster-standalone share outside the log, so that clients of different
// nodes see one server (docs/internals/standalone.md). It runs on the home shard, like the only
// partition.
#pragma once

#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "server/call/subscriptions.h"
#include "server/cluster/relay.h"
#include "server/commands/api/node_apis.h"
#include "server/forwarding/remote_trackers.h"

namespace server {

class Clients;
class HostTable;
class Shard;
class ShardLoop;
class ShardOwner;
class Subscribers;
class Tracking;

class Standalone final : public StandaloneApi {
 public:
  Standalone(Shard& home, ShardOwner& node);

  // Any thread.
  ReplicaOffsets Offsets() override;
  void RequestHandOver(raft::NodeId leader, raft::Term term) override;
  void OnFrame(raft::NodeId from, std::string_view frame);
  void OnTrackingClientGone(uint64_t client);

  // The home shard only.
  void OnTopology();
  void Tick();
  bool Flush() { return relay_.Flush(); }
  // Sends the settings that affect data to the peers, after CONFIG SET has accepted them here.
  void ShareSettings(const std::vector<std::pair<std::string, std::string>>& pairs);
  RemoteTrackers& trackers() { return trackers_; }
  void Invalidate(const Tracker& remote, std::string_view key);
  void InvalidateAll();

 private:
  void OnHome(std::function<void()> work);
  void OnStarted(raft::NodeId to);
  void OnMessage(raft::NodeId from, const RelayMessage& message);
  void OnReset(raft::NodeId from);
  RelayMessage SubscribersMessage(ChannelKind kind, std::string_view name) const;
  RelayMessage OffsetMessage() const;
  void SetOffset(raft::NodeId node, raft::Index offset);
  void UpdateOffsets();
  void InvalidateHere(uint64_t client, std::string_view key);
  void ApplySetting(std::string_view name, std::string_view value);
  void TryHandOver();
  void CheckLeader();

  ShardLoop& loop_;
  HostTable& hosts_;
  Clients& clients_;
  Tracking& tracking_;
  Subscribers& subscribers_;
  ShardOwner& node_;
  Relay relay_;
  RemoteTrackers trackers_;
  ReplicaSet set_;
  std::mutex offsets_mutex_;
  ReplicaOffsets offsets_;
  raft::Term hand_over_term_ = 0;
  uint64_t hand_over_until_ms_ = 0;
  uint64_t next_offset_ms_ = 0;
  uint64_t leader_deadline_ms_ = 0;  // Ends the wait for an unreachable leader; 0: not waiting.
};

}  // namespace server
