// What clients are told of a key besides replies, once it is committed: keyspace notifications, and
// that copies of it are out of date (CLIENT TRACKING).
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "raft/core/types.h"
#include "server/call/key_event.h"
#include "server/call/tracker.h"

namespace server {

struct KeyNotification {
  raft::Index index = 0;  // Of the entry that has to be committed first.
  int database = 0;
  std::string key = {};
  std::string event = {};  // "lpush"; empty: only those below are told, that the key has changed.
  std::vector<std::shared_ptr<const Tracker>> readers = {};
  bool all_keys = false;  // The database was emptied: who keeps copies of anything is told.
};

}  // namespace server
