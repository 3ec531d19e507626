// The state of a caching client (CLIENT TRACKING) that is needed to send it invalidations.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "server/call/client_address.h"

namespace server {

// Lives from a connection's first CLIENT TRACKING ON until it closes. The keys that it has read
// stay tracked across OFF and ON, as in Redis.
struct TrackingClient {
  std::atomic<bool> on = false;
  std::atomic<bool> no_loop = false;  // Suppresses invalidations for its own writes.
  std::atomic<bool> reads_followers = false;
  std::atomic<bool> gone = false;
};

// The options of one CLIENT TRACKING ON.
struct Tracker {
  std::shared_ptr<TrackingClient> state;
  uint64_t client = 0;  // Its id.
  uint64_t node = 0;    // Set for a client of another node; see RemoteTrackers.
  ClientAddress address;
  ClientAddress listener;             // Receives the invalidations.
  bool redirected = false;            // `listener` was chosen with REDIRECT.
  uint64_t listener_node = 0;         // Set if REDIRECT names a client of another node,
  uint64_t listener_client = 0;       // and `listener` is then `address`.
  bool covers_cluster = false;        // Its node forwards the client's commands.
  std::vector<std::string> prefixes;  // BCAST only. It has at least one, which may be "".
  // Set by OFF or a later ON. The connection holds the current tracker.
  mutable std::atomic<bool> replaced = false;
};

}  // namespace server
