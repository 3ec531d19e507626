// A shard's links to the other nodes. This class connects the parts of this folder and is their
// interface to the shard.
//
// Each shard dials each node. It sends on the links that it dialled and reads those that it
// accepted, so two nodes never have to agree on a connection.
//
// The messages of an event loop iteration share one write, and the heartbeats of all partitions
// share one frame. Idle traffic therefore grows with nodes, not with partitions. See raft/frame.h
// for the frame format.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/cluster/membership/election_timeouts.h"
#include "server/cluster/peer/frame_router.h"
#include "server/cluster/peer/frame_sender.h"
#include "server/cluster/peer/inbound_links.h"
#include "server/cluster/peer/local_identity.h"
#include "server/cluster/peer/outgoing_links.h"
#include "server/cluster/peer/peer_events.h"
#include "server/cluster/peer/peer_health.h"

namespace server {

// Decides whether the shard's leaders may serve reads from their leases, and reports changes to
// LinkEvents::OnLeasesChanged.
class ReadLeaseGuard {
 public:
  explicit ReadLeaseGuard(const PeerEnvironment& env);

  void HearElectionTimeout(const std::string& name, uint64_t timeout_ms);
  void ForgetElectionTimeout(raft::NodeId node);
  // Suspends leases after a pause of this thread.
  void DoubtLeases(uint64_t monotonic_ms);
  void Tick(uint64_t monotonic_ms);

  bool in_doubt() const { return doubt_end_ms_ != 0; }
  uint64_t resumed_ms() const { return resumed_ms_; }  // When the last pause ended.
  bool leases_hold() const { return !in_doubt() && election_timeouts_.leases_hold(); }

 private:
  const PeerEnvironment& env_;
  ElectionTimeouts election_timeouts_;
  uint64_t doubt_end_ms_ = 0;
  uint64_t resumed_ms_ = 0;
};

class Peers {
 public:
  explicit Peers(const PeerEnvironment& environment);

  // Listens for peers. `hosts` has the syntax of `bind`. Logs and returns false on failure.
  bool Start(const std::vector<std::string>& hosts, int bus_port) {
    return inbound_.Start(hosts, bus_port);
  }
  // Sets the endpoints from discovery. A link to a removed endpoint stays until it breaks.
  void SetEndpoints(const std::vector<discovery::Endpoint>& endpoints) {
    outgoing_.SetEndpoints(endpoints);
  }
  // Whether every link has reached a node or has failed at least once.
  bool all_tried() const { return outgoing_.all_tried(); }
  // Sets the last known address of a node. nullopt forgets it.
  void SetAddress(raft::NodeId node, const std::optional<discovery::Endpoint>& endpoint) {
    outgoing_.SetAddress(node, endpoint);
  }
  // The node has opened a new connection, so it has probably just started. If the link to it is
  // down, it is dialled at the next tick.
  void DialBack(const std::string& name) { outgoing_.DialBack(name); }

  // Nodes and frames of other clusters are refused. Until this is called, only announcements and
  // the frames that form a cluster are handled.
  void SetCluster(const std::string& cluster_id) { identity_.SetCluster(cluster_id); }
  // Applies to future links. Open links stay.
  void SetCredentials(const PeerCredentials& credentials) { identity_.SetCredentials(credentials); }
  // Older nodes are refused. See Registry::protocol_version.
  void RequireProtocol(uint32_t version) { identity_.set_cluster_version(version); }
  // Raft messages from these nodes are dropped, because groups may have restarted without them.
  void SetRemoved(const std::set<raft::NodeId>& nodes) { identity_.set_removed(nodes); }
  // Likewise, except for the control group. See HealingRecord::fenced.
  void SetFenced(const std::set<raft::NodeId>& nodes) { identity_.set_fenced(nodes); }
  bool IsRemoved(raft::NodeId node) const { return identity_.IsRemoved(node); }
  // Sends this node's announcement on all links. An unchanged one is not copied or encoded.
  void Announce(const Announcement& announcement);

  // Call this before any other message of the node's new connection reaches a shard.
  void HearElectionTimeout(const std::string& name, uint64_t timeout_ms);
  void ForgetElectionTimeout(raft::NodeId node) { leases_.ForgetElectionTimeout(node); }
  const ReadLeaseGuard& leases() const { return leases_; }
  bool leases_hold() const { return leases_.leases_hold(); }
  // Call this after an unusually long pause of the thread. The clock of a suspended virtual machine
  // may miss part of the pause, so heartbeat rounds confirm reads for a while.
  void DoubtLeases(uint64_t monotonic_ms);
  // While set, this node neither votes nor is elected.
  void set_out_of_elections(bool out) { router_.set_out_of_elections(out); }

  // Returns the transport for the replica `self`. It lives as long as this object.
  raft::Transport& TransportFor(uint32_t partition, raft::NodeId self) {
    return sender_.TransportFor(partition, self);
  }
  void Send(raft::NodeId to, PeerFrame kind, std::string_view payload) {
    sender_.Send(to, kind, payload);
  }
  // Forwards a client's command; see forwarder.h. Returns false if no link can take it.
  bool SendCall(raft::NodeId to, uint32_t partition, const CallHeader& header,
                const PartitionCall& call, const std::optional<CallOrigin>& origin = {}) {
    return sender_.SendCall(to, partition, header, call, origin);
  }
  void SendCallEnd(raft::NodeId to, uint32_t partition, const CallHeader& header,
                   KeyWait::End end) {
    sender_.SendCallEnd(to, partition, header, end);
  }
  void SendCallRoom(raft::NodeId to, uint32_t partition, const CallHeader& header,
                    const RoomAnswer& answer) {
    sender_.SendCallRoom(to, partition, header, answer);
  }
  // `kind` is kCallReply or kWriteReply.
  void SendCallReply(raft::NodeId to, uint32_t partition, const CallHeader& header, PeerFrame kind,
                     std::string_view reply) {
    sender_.SendCallReply(to, partition, header, kind, reply);
  }
  bool SendBatch(raft::NodeId to, BatchPart part, std::string_view bytes) {
    return sender_.SendBatch(to, part, bytes);
  }
  void SendDownload(raft::NodeId to, std::string_view message) {
    sender_.SendDownload(to, message);
  }
  void SendDigest(uint32_t partition, raft::NodeId from, raft::NodeId to, std::string_view report) {
    sender_.SendDigest(partition, from, to, report);
  }

  // Call this at the end of every event loop iteration.
  void Flush() {
    if (inbound_.flush_needed()) inbound_.Flush();
    if (sender_.has_unsent()) sender_.RetryUnsent();
    if (outgoing_.flush_needed()) outgoing_.Flush();
  }
  // Slows down the timeouts of all nodes for a moment; see BusyMarks. Any rate of calls is fine.
  void ReportBusy() { outgoing_.ReportBusy(); }
  void Tick(uint64_t monotonic_ms);
  // Whether one Tick per kPeerTickIntervalMaxMs is enough. Any event may change the result: a link
  // that breaks, for example, redials at the next tick.
  bool idle() const;

  bool connected(raft::NodeId node) const { return outgoing_.connected(node); }
  size_t QueuedBytes(raft::NodeId to) const;
  std::vector<LinkStatus> Status() const;
  // The totals per node since the process started, including closed links.
  const std::map<raft::NodeId, PeerTraffic>& traffic() const { return traffic_; }

  // Asks the circuit breaker whether to send a forwarded command or a snapshot. Call it just before
  // sending, because it may admit a single probe, and report the result to OnOutcome. Other Raft
  // messages bypass the breaker.
  bool Admit(raft::NodeId node) { return health_.Admit(node); }
  void OnOutcome(raft::NodeId node, bool answered) { health_.OnOutcome(node, answered); }
  // The failure detector calls these two on every shard.
  void OnSuspected(raft::NodeId node) { health_.OnSuspected(node); }
  void OnTrusted(raft::NodeId node) { health_.OnTrusted(node, connected(node)); }
  // Fills in the link and breaker fields for the peer `status.id`.
  void Describe(PeerStatus& status) const;
  void ForgetHealth(raft::NodeId node) { health_.Forget(node); }

 private:
  const PeerEnvironment env_;
  LocalIdentity identity_;
  std::shared_ptr<const TlsContext> stand_in_tls_;  // The last one that the stand-in got.
  uint64_t stand_in_version_ = 0;                   // Likewise, of the announcement.
  std::map<raft::NodeId, PeerTraffic> traffic_;
  ReadLeaseGuard leases_;
  PeerHealth health_;
  OutgoingLinks outgoing_;
  FrameSender sender_;
  FrameRouter router_;
  InboundLinks inbound_;
};

}  // namespace server
