// A client that keeps copies of keys (CLIENT TRACKING), as those see it who tell it of changes.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "server/call/client_address.h"

namespace server {

// Of one connection, from its first CLIENT TRACKING ON until it closes. What it has read is
// remembered over OFF and ON, as in Redis.
struct TrackingClient {
  std::atomic<bool> on = false;
  std::atomic<bool> no_loop = false;  // It does not hear of its own changes.
  std::atomic<bool> gone = false;
};

// What one CLIENT TRACKING ON has asked for.
struct Tracker {
  std::shared_ptr<TrackingClient> state;
  uint64_t client = 0;  // Its id.
  uint64_t node = 0;    // Set for a client of another node; see RemoteTrackers.
  ClientAddress place;
  ClientAddress listener;             // The connection that is to hear of changes,
  bool redirected = false;            // which may be another client's.
  std::vector<std::string> prefixes;  // With BCAST, and then at least one, which may be "".
  // By OFF, or another ON: the connection knows the one that counts.
  mutable std::atomic<bool> replaced = false;
};

}  // namespace server
