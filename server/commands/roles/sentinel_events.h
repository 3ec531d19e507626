// The messages that Sentinel would publish for a change of the replica set.
#pragma once

#include <string>
#include <vector>

#include "server/api/replica_set.h"

namespace server {

struct SentinelEvent {
  std::string channel;  // Such as "+switch-master".
  std::string message;
};

std::vector<SentinelEvent> SentinelEventsBetween(const ReplicaSet& before, const ReplicaSet& after);

}  // namespace server
