// The events that a partition reports to its host. They are delivered synchronously, from within
// the partition's functions.
#pragma once

#include <string>
#include <vector>

#include "raft/core/types.h"
#include "server/partition/execution/gate.h"
#include "server/partition/notification/key_notification.h"

namespace server {

class PartitionOwner {
 public:
  virtual ~PartitionOwner() = default;
  virtual void OnGatesOpened() = 0;  // Some waiters may be ready.
  // Only the closed gates for which Gate::FailsAbove holds have failed.
  virtual void OnGatesFailed(raft::Index above, GateFailure failure) = 0;
  // An effect from the log returned an error, so this replica has diverged from its leader. If its
  // value cannot be read, the keyspace is useless now.
  virtual void OnEffectFailed(const std::string& /*reply*/, bool /*lacks_value*/) {}
  // Delivers committed notifications in order.
  virtual void OnNotifications(const std::vector<KeyNotification>& /*notifications*/) {}
};

}  // namespace server
