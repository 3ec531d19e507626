// The links that a shard dials, and which node each of them reaches.
//
// Every endpoint from discovery has a link. A node that none of them reaches gets a fallback link
// to its last known address. Such a node is new, or has restarted with another address.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "server/cluster/peer/peer_events.h"
#include "server/cluster/peer/peer_health.h"
#include "server/cluster/peer/peer_link.h"

namespace server {

// Replaces a silent link with a new connection to the same endpoint. TCP retransmits ever more
// slowly and blocks all bytes behind a lost packet. With 20 % packet loss, a connection often
// stalls for seconds, while a new one works within 200 ms.
//
// The replaced link is retired: it stays open until its bytes have arrived. Raft tolerates the
// reordering. Forwarded calls and snapshot chunks do not, so they stay on the oldest connection
// while any are in flight there.
class SpareLinks {
 public:
  using MakeLink = std::function<std::unique_ptr<PeerLink>(const discovery::Endpoint&)>;

  SpareLinks(const LinkEvents& events, MakeLink make_link)
      : events_(events), make_link_(std::move(make_link)) {}

  // Dials a spare if `link` is silent. Returns the spare once it is up, and otherwise null.
  std::unique_ptr<PeerLink> TakeReplacement(const PeerLink& link, uint64_t monotonic_ms);
  void Retire(std::unique_ptr<PeerLink> link) { retired_.push_back(std::move(link)); }
  void Tick(uint64_t monotonic_ms, base::FunctionRef<bool(raft::NodeId)> connected);

  // Returns the node for which `link` is the spare, or kNobody.
  raft::NodeId NodeOfSpare(const PeerLink& link) const;
  bool IsRetired(const PeerLink& link) const;
  // Returns the retired link that ordered frames must still use, or null.
  PeerLink* OrderedLinkTo(raft::NodeId node) const;
  const std::vector<std::unique_ptr<PeerLink>>& retired() const { return retired_; }
  bool empty() const { return spares_.empty() && retired_.empty(); }

 private:
  struct Spare {
    std::unique_ptr<PeerLink> link;
    uint64_t needed_ms = 0;  // When the node's link was last silent.
  };

  void DropRetired();

  const LinkEvents& events_;
  const MakeLink make_link_;
  std::map<raft::NodeId, Spare> spares_;
  std::vector<std::unique_ptr<PeerLink>> retired_;  // Oldest first.
};

class OutgoingLinks final : private PeerLink::Owner {
 public:
  OutgoingLinks(const PeerEnvironment& env, const LocalIdentity& identity, PeerHealth& health,
                std::map<raft::NodeId, PeerTraffic>& traffic);

  // Peers documents these four.
  void SetEndpoints(const std::vector<discovery::Endpoint>& endpoints);
  void SetAddress(raft::NodeId node, const std::optional<discovery::Endpoint>& endpoint);
  void DialBack(const std::string& name);
  bool all_tried() const;

  PeerLink* LinkTo(raft::NodeId node) const;  // Null if no link to the node is up.
  // For frames that must arrive in order, even while links are replaced.
  PeerLink* OrderedLinkTo(raft::NodeId node) const;
  bool connected(raft::NodeId node) const { return by_node_.contains(node); }
  void AppendStatus(std::vector<LinkStatus>& status) const;

  void QueueAnnouncement();
  bool flush_needed() const { return flush_needed_; }
  void Flush();
  void ReportBusy();  // See Peers.
  void Tick(uint64_t monotonic_ms);
  bool idle() const;

 private:
  struct Address {
    discovery::Endpoint endpoint;
    uint64_t unreached_since_ms = 0;  // 0 while a link reaches the node.
  };

  std::unique_ptr<TlsSession> MakeTlsSession() override;
  PeerLink::Verdict OnLinkUp(PeerLink& link, const Announcement& announcement) override;
  void OnLinkDown(PeerLink& link) override;
  void OnLinkFailed(PeerLink& link, bool port_closed) override;
  void OnTlsFailed(PeerLink& link, const std::string& why) override;
  void OnUnproven(PeerLink& link, Unproven what) override {
    env_.observer.OnUnproven(what, link.host());
  }

  std::unique_ptr<PeerLink> MakeLink(const discovery::Endpoint& endpoint);
  bool ReachesExpectedNode(PeerLink& link, raft::NodeId id);
  bool TakesOver(PeerLink& link, PeerLink& other, const Announcement& announcement) const;
  void Retire(PeerLink& link, std::unique_ptr<PeerLink> replacement);
  void FlushAndCount(PeerLink& link);
  void DropUnneeded();
  void WatchAcks(uint64_t monotonic_ms);
  void TellStandIn(raft::NodeId node, const PeerLink* link);
  void ReplaceSilent(uint64_t monotonic_ms);
  void DialUnreached(uint64_t monotonic_ms);

  const PeerEnvironment& env_;
  const LocalIdentity& identity_;
  PeerHealth& health_;
  std::map<raft::NodeId, PeerTraffic>& traffic_;
  bool flush_needed_ = false;
  std::vector<discovery::Endpoint> endpoints_;  // From discovery.
  std::map<raft::NodeId, Address> addresses_;
  std::vector<std::unique_ptr<PeerLink>> links_;
  std::map<raft::NodeId, PeerLink*> by_node_;         // The links that are up.
  std::map<PeerLink*, raft::NodeId> last_node_;       // The node that a broken link reached.
  std::map<PeerLink*, raft::NodeId> fallback_links_;  // The node that each is meant to reach.
  SpareLinks spares_;
  uint64_t checked_ms_ = 0;
  uint64_t reported_busy_ms_ = 0;
  bool fallback_pending_ = false;  // An unreached node is about to get a fallback link.
};

}  // namespace server
