// Holds this node's copy of the registry. It adopts newer revisions from the control group and from
// peers, and sends its own (kRegistry) to every peer that announces an older one.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/lifetime.h"
#include "server/cluster/cluster_events.h"
#include "server/cluster/membership/node_table.h"
#include "server/cluster/membership/registry.h"

namespace server {

class RegistrySync {
 public:
  // `saved` comes from disk. `changed` is called after each later registry has been adopted.
  RegistrySync(std::string name, std::optional<Registry> saved, const ClusterEvents& events,
               std::function<void()> changed);

  const std::optional<Registry>& registry() const { return registry_; }

  bool Adopt(const Registry& registry);  // Returns false if it could not be saved.
  // Adopts a committed registry if it is newer and belongs to this node's cluster.
  void OnCommitted(std::string_view text);

  // These need a registry.
  void ReadControlGroup();
  void SendToOutdated(NodeTable& nodes);
  void SendToAll(const NodeTable& nodes);

 private:
  bool HasControlReplica() const { return registry_->control.ReplicaOn(self_) != raft::kNobody; }
  void KeepOwnShare(const NodeTable& nodes, std::vector<raft::NodeId>& outdated) const;
  bool OnRead(const std::string& text);

  const std::string name_;
  const raft::NodeId self_;
  const ClusterEvents& events_;
  const std::function<void()> changed_;
  std::optional<Registry> registry_;
  std::string last_read_;          // Avoids decoding the same text again.
  raft::Index read_at_index_ = 0;  // ClusterEvents::control_index before the last complete read.
  base::Lifetime lifetime_;
};

}  // namespace server
