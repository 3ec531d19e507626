// Replaces a silent link with a new connection to the same endpoint. TCP retransmits ever more
// slowly and blocks all bytes behind a lost packet. With 20 % packet loss, a connection often
// stalls for seconds, while a new one works within 200 ms.
//
// The replaced link is retired: it stays open until its bytes have arrived. Raft tolerates the
// reordering. Forwarded calls and snapshot chunks do not, so they stay on the oldest connection
// while any are in flight there.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "server/peer/peer_events.h"
#include "server/peer/peer_link.h"

namespace server {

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

}  // namespace server
