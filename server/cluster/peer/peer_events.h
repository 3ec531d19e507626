// The interfaces through which a shard's links report to the shard and to the node.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "discovery/endpoint.h"
#include "discovery/resolver.h"
#include "raft/core/message.h"
#include "server/api/shard_state.h"
#include "server/cluster/membership/announcement.h"
#include "server/cluster/peer/busy_marks.h"
#include "server/cluster/peer/peer_pulses.h"
#include "server/cluster/peer_frame.h"
#include "server/partition/replica/replica_id.h"
#include "server/platform/io/event_loop.h"
#include "server/platform/io/tls_context.h"

namespace server {

struct CallHeader;

// The state of the links. The shard implements it.
class LinkEvents {
 public:
  virtual ~LinkEvents() = default;
  virtual void OnBytesReceived(size_t size) = 0;  // Also refreshes the clock.
  virtual void OnBytesSent(size_t size) = 0;
  virtual void OnLeasesChanged() = 0;
  // A node has introduced itself on a new inbound link. All shards must learn its election timeout
  // before they get a message from that link.
  virtual void OnGreeted(const std::string& name, uint64_t election_timeout_ms) = 0;
  virtual void OnInboundClosed(raft::NodeId node) = 0;
  virtual void OnLinkBroken(raft::NodeId node) = 0;
  // The link to the node has a backlog, and is delivering it.
  virtual void OnBacklogMoves(raft::NodeId node) = 0;
  virtual void OnRefused(raft::NodeId node) = 0;  // Its port is closed, so its process has ended.
  // The node has been silent for too long to wait for its replies to forwarded calls.
  virtual void AbandonCalls(raft::NodeId node) = 0;
  virtual bool AwaitsAnswers(raft::NodeId node) const = 0;
};

// The sender and the receiver of a message between two replicas.
struct Envelope {
  uint32_t partition;
  raft::NodeId from;
  Generation to;
};

// Takes received messages to the shard that they concern.
class PeerInbox {
 public:
  virtual ~PeerInbox() = default;
  virtual void OnRaftMessage(const Envelope& envelope, raft::Message message) = 0;
  virtual void OnDigest(const Envelope& envelope, std::string_view report) = 0;
  // Forwarded calls and their ends, batches, published messages, and the relay.
  virtual void OnClientFrame(raft::NodeId from, PeerFrame kind, uint32_t partition,
                             std::string_view payload) = 0;
  virtual void OnCallReply(raft::NodeId from, uint32_t partition, const CallHeader& header,
                           PeerFrame kind, std::string reply) = 0;
};

// Which end of a link has failed to prove a secret.
enum class Unproven { kPeer, kThisNode, kThisNodeToMember };

// Receives information about other nodes. The node implements it, and every shard calls it.
class PeerObserver {
 public:
  virtual ~PeerObserver() = default;
  // `from` is the sender's address. The announcement is shared, so that it can cross threads
  // without a copy. A link passes the same object until the announcement changes.
  virtual void OnAnnouncement(const std::shared_ptr<const Announcement>& announcement,
                              const std::string& from) = 0;
  virtual void OnReached(const Announcement& announcement, const std::string& host) = 0;
  // A node of another cluster was refused.
  virtual void OnForeignNode(const Announcement& announcement, const std::string& host) = 0;
  // A node was refused for its version. This repeats with each attempt to connect.
  virtual void OnIncompatible(const Announcement& peer, const std::string& host,
                              const std::string& why) = 0;
  virtual void OnUnproven(Unproven what, const std::string& host) = 0;
  // TLS has failed on an outgoing or an inbound link.
  virtual void OnDialFailed(const discovery::Endpoint& endpoint, const std::string& why) = 0;
  virtual void OnCallerFailed(const std::string& caller, const std::string& why) = 0;
  virtual void OnFormingFrame(const std::string& from, PeerFrame kind,
                              std::string_view payload) = 0;
};

class StandIn;

// The parts of the shard and the node that the classes of this folder use. All outlive Peers.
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
