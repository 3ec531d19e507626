// The state of this node's replica of the control group, which is on the home shard.
#pragma once

#include <algorithm>

#include "server/host/host_table.h"
#include "server/replica/replica_id.h"

namespace server {

inline bool LeadsControlGroup(HostTable& hosts) {
  const PartitionHost* host = hosts.Find(kControlGroup);
  return host != nullptr && host->partition().serving();
}

// The highest index that is both committed and applied, or 0 if the replica is absent or loading.
inline raft::Index ControlIndex(HostTable& hosts) {
  const PartitionHost* host = hosts.Find(kControlGroup);
  if (host == nullptr || !host->partition().started()) return 0;
  const raft::Replica& replica = host->partition().replica();
  return std::min(replica.core().commit(), replica.executed());
}

}  // namespace server
