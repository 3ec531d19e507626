// A keyspace notification or CLIENT TRACKING invalidation. It is sent once its entry is committed.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "raft/core/types.h"
#include "server/call/key_event.h"
#include "server/call/tracker.h"

namespace server {

struct KeyNotification {
  raft::Index index = 0;  // The entry that must commit first.
  int database = 0;
  std::string key = {};
  std::string event = {};  // For example "lpush". Empty: an invalidation for `readers`.
  std::vector<std::shared_ptr<const Tracker>> readers = {};
  bool all_keys = false;  // The database was flushed, which concerns all tracking clients.
};

}  // namespace server
