// The leases without which no node of a cache serves (docs/internals/healing.md). A node holds one
// while a majority of the control group's voters has recently granted it. This class is both sides:
// it asks for this node, and grants to the others. It does no I/O and has no clock.
//
// A group of one replica needs no other node's consent to serve. Before the controller restarts
// such a partition elsewhere, it must know that the old replica has stopped. The end of that node's
// lease is the proof.
//
// Each voter grants leases by itself, without the control group's leader or log. The death of that
// leader therefore stalls no other node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <tuple>
#include <vector>

#include "server/cluster/cluster_events.h"
#include "server/cluster/membership/node_table.h"
#include "server/platform/config/settings.h"

namespace server {

class NodeLease {
 public:
  NodeLease(const Settings& settings, const std::optional<Registry>& registry,
            const NodeTable& nodes, const ClusterEvents& events)
      : settings_(settings), registry_(registry), nodes_(nodes), events_(events) {}

  // All functions need a registry.
  void Tick(uint64_t now_ms);
  // Call it after the node has begun to close the replicas that the registry discards.
  void OnRegistryChanged();
  void OnFrame(raft::NodeId from, std::string_view payload);

  // See HealingReport::lapsed. It is valid directly after Tick.
  std::optional<std::vector<raft::NodeId>> Lapsed() const;

 private:
  enum class Kind : uint8_t { kAsk, kGrant, kRefusal, kAskAgain };
  struct Message {
    Kind kind = Kind::kAsk;
    uint64_t asked_ms = 0;     // On the holder's clock.
    uint64_t answered_ms = 0;  // On the voter's clock. A request repeats that of the last answer.
    uint64_t revision = 0;     // The sender's.

    static auto Fields(auto& self) {
      return std::tie(self.kind, self.asked_ms, self.answered_ms, self.revision);
    }
  };
  struct Voter {
    uint64_t answered_ms = 0;
    uint64_t granted_ms = 0;  // When the last granted request was sent.
    bool asked_again = false;
  };

  bool required() const { return registry_->healing.leases_since != 0; }
  bool IsVoter() const;
  void AskAll();
  void Ask(raft::NodeId voter);
  void Answer(raft::NodeId holder, const Message& request);
  void Send(raft::NodeId to, const Message& message);
  void Publish();

  const Settings& settings_;
  const std::optional<Registry>& registry_;
  const NodeTable& nodes_;
  const ClusterEvents& events_;
  uint64_t now_ms_ = 0;

  std::map<raft::NodeId, Voter> voters_;
  uint64_t asked_ms_ = 0;
  uint64_t published_ms_ = UINT64_MAX;

  // This clock skips pauses of this node, so it never runs ahead of the real one.
  uint64_t attentive_ms_ = 0;
  uint64_t voter_since_ms_ = 0;
  uint64_t last_contact_ms_ = 0;
  std::map<raft::NodeId, uint64_t> contact_ms_;  // No lease was granted to the node after this.
  std::vector<raft::NodeId> contacts_;           // Since the last tick.
};

}  // namespace server
