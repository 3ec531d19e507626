// Agrees on the first registry of a new cluster (docs/internals/membership.md).
//
// When `bootstrap-expect` nodes have reached each other and none knows a cluster, the node with the
// smallest name proposes the first registry (kPrepare). The cluster forms once every member has
// agreed (kPrepared). Without `bootstrap-expect`, only the first node proposes, and only itself.
// Use this class only while the node has no registry.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/cluster/cluster_events.h"
#include "server/cluster/membership/node_table.h"
#include "server/platform/config/settings.h"

namespace server {

class ClusterBootstrap {
 public:
  ClusterBootstrap(const Settings& settings, std::string cluster_id, const NodeTable& nodes,
                   const ClusterEvents& events)
      : settings_(settings), cluster_id_(std::move(cluster_id)), nodes_(nodes), events_(events) {}

  void OnPrepare(const std::string& from, std::string_view payload, uint64_t now_ms);
  // These return this node's proposal once all of its members have agreed.
  std::optional<Registry> Tick(uint64_t now_ms);
  std::optional<Registry> OnPrepared(const std::string& from, std::string_view payload,
                                     uint64_t now_ms);
  bool SeesCluster() const;  // Whether a connected peer belongs to a cluster.

 private:
  struct Proposal {
    Registry registry;
    std::set<std::string> promised;
  };

  bool HasPromised(uint64_t now_ms) const;
  bool Propose(uint64_t now_ms);
  Registry Compose(const std::vector<std::string>& names) const;
  void SendProposal(uint64_t now_ms);
  std::optional<Registry> TakeIfAgreed();

  const Settings& settings_;
  const std::string cluster_id_;
  const NodeTable& nodes_;
  const ClusterEvents& events_;
  std::optional<Proposal> proposal_;
  std::string promised_to_;
  uint64_t promised_at_ms_ = 0;
};

}  // namespace server
