// What commands ask of a node with cluster-standalone. Any thread may call it.
#pragma once

#include "server/commands/standalone/replica_set.h"

namespace server {

class StandaloneApi {
 public:
  virtual ~StandaloneApi() = default;
  virtual ReplicaOffsets Offsets() = 0;
  // Asks the leader of `term` to hand over to a follower. It tries for kHandOverMs.
  virtual void RequestHandOver(raft::NodeId leader, raft::Term term) = 0;

  static constexpr int64_t kHandOverMs = 3000;
};

}  // namespace server
