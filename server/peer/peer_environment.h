// The parts of the shard and the node that the classes of this folder use. All outlive Peers.
#pragma once

#include <memory>

#include "discovery/resolver.h"
#include "server/commands/api/shard_state.h"
#include "server/io/event_loop.h"
#include "server/io/tls_context.h"
#include "server/peer/busy_marks.h"
#include "server/peer/peer_events.h"
#include "server/peer/peer_pulses.h"

namespace server {

class StandIn;

struct PeerEnvironment {
  EventLoop& loop;
  discovery::Resolver& resolver;
  const ShardState& state;
  const std::shared_ptr<const TlsContext>& tls;
  PeerPulses& pulses;
  BusyMarks& busy;
  StandIn* stand_in;  // Null on a single server.
  LinkEvents& events;
  PeerInbox& inbox;
  PeerObserver& observer;
};

}  // namespace server
