// Which peers are likely to be dead: one phi detector for each, fed by their heartbeats, and who is
// to be told when one is suspected or heard again. Pure: the simulator runs it too.
//
// It runs by a clock of its own, of which a step counts no more than `step_max_ms`: after a pause
// of this process (a long command, SIGSTOP) what the peers said meanwhile waits in the sockets, and
// is read before anybody is suspected. On the home shard's thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "discovery/phi_detector.h"
#include "raft/core/types.h"
#include "server/commands/cluster/peer_status.h"
#include "server/config/settings.h"

namespace server {

class PeerWatch {
 public:
  struct Options {
    discovery::PhiDetector::Options phi;
    uint64_t step_max_ms = 100;
  };
  struct Events {
    std::function<void(raft::NodeId node)> suspected;
    std::function<void(raft::NodeId node)> trusted;  // It was suspected, and is heard.
  };

  static Options OptionsOf(const Settings& settings);

  PeerWatch(const Options& options, Events events);

  // A sign of life that arrived at `monotonic_ms`, not after the next Tick.
  void OnHeard(raft::NodeId node, uint64_t monotonic_ms);
  // It is a member no more, and not missed.
  void Forget(raft::NodeId node) { peers_.erase(node); }
  void Tick(uint64_t monotonic_ms);

  bool Suspects(raft::NodeId node) const;
  // Sets what is known here of the peer `status.id`.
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
  uint64_t attentive_ms_ = 0;  // By our own clock.
};

}  // namespace server
