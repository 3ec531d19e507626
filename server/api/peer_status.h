// A node's view of one peer, for CLUSTER HEALTH, INFO and metrics.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "discovery/circuit_breaker.h"
#include "raft/core/types.h"

namespace server {

struct PeerStatus {
  raft::NodeId id = raft::kNobody;
  std::string name;  // 40 hex digits; empty while it is not known.
  std::string host;  // As in ClusterNode.
  int bus_port = 0;
  double phi = 0;          // The failure detector's suspicion level; finite.
  bool heard = false;      // Since the process started. If false, the fields up to `link_up` are 0.
  bool suspected = false;  // phi has reached the threshold.
  uint64_t silent_ms = 0;  // Since its last heartbeat.
  double interval_mean_ms = 0;  // Between the arrivals of its heartbeats.
  double interval_deviation_ms = 0;
  uint64_t suspicions = 0;     // How often it was suspected.
  bool link_up = false;        // The home shard's outgoing link.
  uint64_t link_failures = 0;  // Disconnections and failed dials since the link was last up.
  discovery::CircuitBreaker::State breaker = discovery::CircuitBreaker::State::kClosed;
  uint64_t breaker_opened = 0;  // How often the breaker has opened.
};

// An established link to or from a peer.
struct LinkStatus {
  raft::NodeId peer = raft::kNobody;
  bool outgoing = true;       // This node dialled.
  int64_t created_ms = 0;     // Unix time.
  uint64_t queued_bytes = 0;  // Not sent yet.
  uint64_t messages_sent = 0;
  uint64_t messages_received = 0;
  uint64_t bytes = 0;  // Sent if the link is outgoing, otherwise received.
};

// Bytes exchanged with one node since the process started.
struct PeerTraffic {
  uint64_t sent = 0;
  uint64_t received = 0;
};

std::string_view StateWordOf(const PeerStatus& peer);  // "unknown", "ok" or "suspected".
std::string TwoDecimals(double value);

}  // namespace server
