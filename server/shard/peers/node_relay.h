// The state that nodes share outside the logs wherever commands are forwarded, so that clients of
// different nodes see one server (docs/internals/one-redis.md). It runs on the home shard.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/api/node_apis.h"
#include "server/call/subscriptions.h"
#include "server/cluster/asker.h"
#include "server/cluster/relay.h"
#include "server/shard/replicas/role_keeper.h"

namespace server {

class NodeRelay final : public RelayApi {
 public:
  explicit NodeRelay(Shard& home);

  // Any thread.
  void Ask(uint32_t shard, Question question, Done done) override;
  void SharePause(const PauseState& pause) override;
  void ShareHold(const MigrationHold& hold) override;
  void ShareShownMap(std::string client, TopologyPtr topology) override;
  void OnFrame(raft::NodeId from, std::string_view frame);
  // Passes a MONITOR line to the nodes that have such clients.
  void ShowToMonitors(std::string line);
  RoleKeeper& roles() { return roles_; }

  // The home shard only.
  void OnTopology();
  void Tick();
  bool Flush() { return relay_.Flush(); }
  Relay& streams() { return relay_; }

 private:
  void OnHome(std::function<void()> work);
  void UpdatePeers();
  // `alone`: outside of the streams, for Question::to_all_nodes.
  void Send(raft::NodeId to, const RelayMessage& message, bool alone);
  void OnQuestion(raft::NodeId from, const RelayMessage& message, bool alone);
  void OnStarted(raft::NodeId to);
  void OnMessage(raft::NodeId from, const RelayMessage& message);
  void OnReset(raft::NodeId from);
  RelayMessage SubscribersMessage(ChannelKind kind, std::string_view name) const;
  void SendPause(raft::NodeId to);
  void OnPause(const RelayMessage& message);
  void ShareMonitors();
  void SetMonitored(raft::NodeId node, bool monitors);
  bool Hears(raft::NodeId leader) const;
  void CheckLeaders();

  Shard& home_;
  Relay relay_;
  RoleKeeper roles_;
  Asker<std::string> asker_;
  std::vector<raft::NodeId> healthy_;    // The peers that are connected and not suspected.
  std::vector<raft::NodeId> answering_;  // Those of them that have a stream.
  std::vector<std::pair<raft::NodeId, raft::Term>> leaders_;  // The last of each partition.
  std::set<raft::NodeId> monitoring_;                         // The peers with MONITOR clients.
  bool has_monitors_ = false;                                 // As the peers were told.
  // The cluster's pause. Stamps order PAUSE and UNPAUSE, so that a node that was away cannot bring
  // back a pause that has ended. A stamp is Unix time, raised above all stamps seen.
  PauseState pause_;
  uint64_t pause_stamp_ = 0;
  uint64_t unpause_stamp_ = 0;
  uint64_t next_offset_ms_ = 0;
  uint64_t leader_deadline_ms_ = 0;  // Ends the wait for an unreachable leader; 0: not waiting.
};

}  // namespace server
