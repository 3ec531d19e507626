// A shard's links to the other nodes. Each shard dials each node and sends on the link it dialled;
// what it accepts it only reads, so two nodes never argue about whose link is the right one.
//
// It dials the endpoints that discovery names, and those of nodes that were heard and are reached
// by none of these: a newcomer, or one that came back with another address.
//
// Messages of all partitions of a turn leave in one write, and heartbeats of all partitions in one
// frame, so idle traffic grows with nodes, not with partitions. Frames are raft/frame.h's.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "discovery/circuit_breaker.h"
#include "discovery/endpoint.h"
#include "raft/core/message.h"
#include "raft/frame.h"
#include "raft/replica.h"
#include "server/cluster/announcement.h"
#include "server/cluster/election_timeouts.h"
#include "server/cluster/peer_frame.h"
#include "server/commands/api/services.h"
#include "server/commands/cluster/peer_status.h"
#include "server/io/event_loop.h"
#include "server/io/handle.h"
#include "server/io/listener.h"
#include "server/io/tls_context.h"
#include "server/partition/forwarder.h"
#include "server/partition/partition_call.h"
#include "server/partition/replica_id.h"
#include "server/peer/peer_events.h"
#include "server/peer/peer_link.h"
#include "server/peer/peer_pulses.h"
#include "server/peer/unsent_frames.h"

namespace server {

struct CallHeader;
struct PartitionCall;

class Peers {
 public:
  struct Environment {
    EventLoop& loop;
    discovery::Resolver& resolver;
    const ShardState& state;
    const std::shared_ptr<const TlsContext>& tls;
    PeerPulses& pulses;
    LinkEvents& events;
    PeerInbox& inbox;
    PeerObserver& observer;
  };

  explicit Peers(const Environment& environment);
  ~Peers();

  // Listens for peers, on these addresses as `bind` has them. False if it cannot (logged).
  bool Start(const std::vector<std::string>& hosts, int bus_port);
  // What discovery names now. Links to what it names no more go on until they break.
  void SetEndpoints(const std::vector<discovery::Endpoint>& endpoints);
  // Each of them has been dialled, and whoever is there has said who he is.
  bool all_tried() const;
  // Where a node was heard to be; nullopt forgets it.
  void SetAddress(raft::NodeId node, const std::optional<discovery::Endpoint>& endpoint);
  // Messages from another cluster are refused, and so are nodes that are of one while we are of
  // none.
  void SetCluster(const std::string& cluster_id);
  // Nodes that do not have these features are refused: see Registry::feature_level.
  void SetFeatureLevel(uint32_t level) { feature_level_ = level; }
  // What this node says of itself from now on; sent on all links at once.
  void Announce(const Announcement& announcement);
  // A connection of this node's process has said so, and nothing else that came on it has reached
  // any shard yet.
  void HearElectionTimeout(const std::string& name, uint64_t timeout_ms);
  void ForgetElectionTimeout(raft::NodeId node);
  // This node has made a new connection to us. If ours to it is down, it is dialled at once: most
  // likely the node has just been started.
  void DialBack(const std::string& name);
  bool leases_hold() const { return doubt_end_ms_ == 0 && election_timeouts_.leases_hold(); }
  // This thread has not run for longer than usual. A virtual machine that was stopped from outside
  // may have seen a part of that time only: for a while reads are confirmed by rounds.
  void DoubtLeases(uint64_t monotonic_ms);
  // While set, this node neither votes nor is elected.
  void set_out_of_elections(bool out) { out_of_elections_ = out; }

  // For the replica `self` of this partition. Valid as long as this.
  raft::Transport& TransportFor(uint32_t partition, raft::NodeId self);
  void Send(raft::NodeId to, PeerFrame kind, std::string_view payload);
  // Of a client, and back: see forwarder.h. False: there is no link, or it is far behind.
  bool SendCall(raft::NodeId to, uint32_t partition, const CallHeader& header,
                const PartitionCall& call, const std::optional<CallOrigin>& origin = {});
  size_t QueuedBytes(raft::NodeId to) const;
  void SendCallEnd(raft::NodeId to, uint32_t partition, const CallHeader& header, KeyWait::End end);
  void SendCallReply(raft::NodeId to, uint32_t partition, const CallHeader& header,
                     std::string_view reply);
  void SendDigest(uint32_t partition, raft::NodeId from, raft::NodeId to, std::string_view report);
  void Flush();  // Once a turn.
  // In the middle of a turn: what a socket takes at once; nothing is called back.
  void SendHeartbeatsNow();
  // Likewise, takes what has come from peers: their words for other shards, which this one's links
  // may carry, go there, and what is for this one waits for the end of the turn.
  void ReceiveNow();
  void Tick(uint64_t monotonic_ms);
  bool connected(raft::NodeId node) const;
  std::vector<LinkStatus> Status() const;
  // By node, since the process started: whatever became of the links.
  const std::map<raft::NodeId, PeerTraffic>& traffic() const { return traffic_; }

  // What may wait or go elsewhere (a forwarded command, a snapshot) is sent to this peer only if
  // this says so: ask just before sending, since it may let through a single one, and say what came
  // of it. Raft's own messages are not asked for.
  bool Admit(raft::NodeId node);
  void OnOutcome(raft::NodeId node, bool answered);
  // The failure detector, on every shard.
  void OnSuspected(raft::NodeId node);
  void OnTrusted(raft::NodeId node);
  // Sets what is known here of the peer `status.id`.
  void Describe(PeerStatus& status) const;
  void ForgetHealth(raft::NodeId node);

 private:
  class Inbound;
  class PartitionTransport;
  friend class PartitionTransport;

  void SendRaft(uint32_t partition, raft::NodeId from, raft::NodeId to,
                const raft::Message& message);
  void OnFrame(const Announcement& from, raft::NodeId from_id,
               const raft::FrameReader::Frame& frame);
  void Deliver(const Envelope& envelope, raft::Message message);
  void KeepLate(size_t bytes, std::function<void()> work);
  void TakeLate();
  void GatherHeartbeats(PeerLink& link);
  void KeepUnsent(raft::NodeId to, const raft::FrameHeader& header, std::string payload);
  void SendUnsent();
  void CountSent(PeerLink& link);
  void OnHeartbeat(raft::NodeId from_node, const HeartbeatRow& row, bool is_reply);
  bool Acceptable(const Announcement& announcement, const std::string& host) const;
  PeerLink* LinkTo(raft::NodeId node) const;
  std::unique_ptr<PeerLink> MakeLink(const discovery::Endpoint& endpoint);
  void AddLink(const discovery::Endpoint& endpoint);
  PeerLink::Verdict OnLinkUp(PeerLink& link, const Announcement& announcement);
  bool IsMeant(PeerLink& link, raft::NodeId id);
  bool TakesOver(PeerLink& link, PeerLink& other, const Announcement& announcement) const;
  void DropLinks();
  void OnLinkDown(PeerLink& link);
  void DialUnreached(uint64_t monotonic_ms);
  // peers_spares.cc
  void ReplaceSilentLinks(uint64_t monotonic_ms);
  void UseSpare(PeerLink*& link, std::unique_ptr<PeerLink>& spare);
  void DropRetired();
  bool IsSpare(const PeerLink& link) const;
  bool IsRetired(const PeerLink& link) const;
  // For what must arrive in the order in which it was sent, also while links are replaced.
  PeerLink* OrderedLinkTo(raft::NodeId node) const;
  void OnInboundClosed(Inbound& inbound);
  void CloseSilentInbound(uint64_t monotonic_ms);
  void MakeRoomForInbound();
  std::string Greeting() const;

  // peers_health.cc
  struct Health {
    discovery::CircuitBreaker breaker;
    bool suspected = false;
    uint64_t calls_end_ms = 0;  // Then what waits for its answers is given up; 0: nothing is.
    uint64_t link_failures = 0;
  };
  Health& HealthOf(raft::NodeId node);
  void OnBeat(raft::NodeId node);
  void OnLinkFailed(raft::NodeId node);
  void OnLinkIsUp(raft::NodeId node);
  void AbandonCalls(uint64_t monotonic_ms);

  const Environment env_;
  ElectionTimeouts election_timeouts_;
  bool out_of_elections_ = false;
  std::string cluster_id_;
  uint32_t feature_level_ = 0;
  uint64_t incarnation_ = 0;
  Announcement announcement_;
  std::string announcement_text_;
  uint64_t announced_ = 0;  // Counts what has been news in it.
  std::vector<std::unique_ptr<PeerLink>> links_;
  std::map<raft::NodeId, PeerLink*> by_node_;    // Links that are up.
  std::map<PeerLink*, raft::NodeId> last_node_;  // Whom a broken link reached.
  UnsentFrames unsent_;
  std::map<raft::NodeId, PeerTraffic> traffic_;
  std::map<raft::NodeId, Health> health_;       // Of those that a link of ours has reached, once.
  std::vector<discovery::Endpoint> endpoints_;  // That discovery names.
  // Links to addresses of nodes that no such endpoint reaches, and those nodes.
  std::map<PeerLink*, raft::NodeId> found_links_;
  struct Address {
    discovery::Endpoint endpoint;
    uint64_t unreached_since_ms = 0;  // 0: it is reached.
  };
  std::map<raft::NodeId, Address> addresses_;
  uint64_t last_look_ms_ = 0;
  struct Spare {  // Dialled while the link to a node is silent, and kept for when it is so again.
    std::unique_ptr<PeerLink> link;
    uint64_t needed_ms = 0;  // When that was so last.
  };
  std::map<raft::NodeId, Spare> spares_;
  std::vector<std::unique_ptr<PeerLink>> retired_;  // Replaced, with bytes on their way.
  uint64_t doubt_end_ms_ = 0;                       // 0: leases are not in doubt.
  std::vector<std::unique_ptr<Inbound>> inbound_;   // The oldest first.
  uint64_t attentive_ms_ = 0;  // A clock that stands still while this thread does; see Tick.
  uint64_t last_tick_ms_ = 0;
  uint64_t last_inbound_look_ms_ = 0;
  std::vector<std::unique_ptr<Inbound>> removed_inbound_;
  bool mid_iteration_ = false;  // ReceiveNow is at work: nothing of this shard may be changed.
  std::deque<std::function<void()>> late_;  // What it has kept for the end of the turn.
  size_t late_bytes_ = 0;
  std::unique_ptr<char[]> late_buffer_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  std::map<uint32_t, std::unique_ptr<PartitionTransport>> transports_;
};

}  // namespace server
