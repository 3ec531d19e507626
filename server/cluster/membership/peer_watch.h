// The failure detector. It feeds each peer's heartbeats to a phi detector, and reports when a peer
// becomes suspected or trusted again. It does no I/O and runs on the home shard's thread.
//
// Its clock advances by at most `step_max_ms` per tick, so tick at least that often. After a pause
// of this process (a long command, SIGSTOP), the heartbeats that wait in the sockets are thus read
// before any peer is suspected.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "discovery/phi_detector.h"
#include "raft/core/types.h"
#include "server/api/peer_status.h"
#include "server/platform/config/settings.h"

namespace server {

class PeerWatch {
 public:
  struct Options {
    discovery::PhiDetector::Options phi;
    uint64_t step_max_ms = 100;
  };
  struct Events {
    std::function<void(raft::NodeId node)> suspected;
    std::function<void(raft::NodeId node)> trusted;  // A suspected peer was heard again.
  };

  static Options OptionsOf(const Settings& settings);

  PeerWatch(const Options& options, Events events);

  // Records a heartbeat. `monotonic_ms` must not be later than the time of the next Tick.
  void OnHeard(raft::NodeId node, uint64_t monotonic_ms);
  // Stops watching a node that is no longer a member.
  void Forget(raft::NodeId node) { peers_.erase(node); }
  // While the node is `deaf` (BusyMarks), the time since the last call does not count.
  void Tick(uint64_t monotonic_ms, bool deaf = false);

  bool Suspects(raft::NodeId node) const;
  // Fills in the detector's figures for the peer `status.id`.
  void Describe(PeerStatus& status) const;

 private:
  static constexpr size_t kPeersMax = 2000;

  struct Peer {
    discovery::PhiDetector detector;
    bool suspected = false;
    uint64_t suspicions = 0;
  };

  const Options options_;
  const Events events_;
  std::map<raft::NodeId, Peer> peers_;
  uint64_t ticked_at_ms_ = 0;  // Monotonic.
  uint64_t attentive_ms_ = 0;  // The clock that skips pauses.
};

}  // namespace server
