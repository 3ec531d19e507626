#include "server/cluster/peer/outgoing_links.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "server/cluster/peer/stand_in.h"
#include "server/platform/io/address.h"

namespace server {
namespace {

constexpr uint64_t kSilentLinkMs = 150;  // A few heartbeat intervals.
constexpr uint64_t kSpareKeptMs = 10'000;
constexpr size_t kRetiredMax = 64;

constexpr size_t kAddressesMax = 2000;
constexpr uint64_t kUnreachedMs = 200;  // Gives discovery's endpoints time to connect first.
constexpr uint64_t kLinkCheckEveryMs = 50;
constexpr uint64_t kUnansweredMs = 500;

// An announced name may lack the suffix that a search domain adds.
bool IsNameOf(const std::string& host, const std::string& announced) {
  return !announced.empty() && (host == announced || host.starts_with(announced + "."));
}

}  // namespace

std::unique_ptr<PeerLink> SpareLinks::TakeReplacement(const PeerLink& link, uint64_t monotonic_ms) {
  if (link.silent_ms() < kSilentLinkMs) return nullptr;
  Spare& spare = spares_[link.node()];
  spare.needed_ms = monotonic_ms;
  if (spare.link == nullptr) spare.link = make_link_(link.endpoint());
  if (!spare.link->up()) return nullptr;
  // Dial the next spare now, because the path is likely to stall again.
  return std::exchange(spare.link, make_link_(spare.link->endpoint()));
}

void SpareLinks::Tick(uint64_t monotonic_ms, base::FunctionRef<bool(raft::NodeId)> connected) {
  std::erase_if(spares_, [&](const auto& each) {
    return !connected(each.first) || monotonic_ms - each.second.needed_ms > kSpareKeptMs;
  });
  for (const auto& [node, spare] : spares_) spare.link->Tick(monotonic_ms);
  DropRetired();
}

raft::NodeId SpareLinks::NodeOfSpare(const PeerLink& link) const {
  for (const auto& [node, spare] : spares_) {
    if (spare.link.get() == &link) return node;
  }
  return raft::kNobody;
}

bool SpareLinks::IsRetired(const PeerLink& link) const {
  return std::ranges::any_of(retired_, [&](const auto& other) { return other.get() == &link; });
}

PeerLink* SpareLinks::OrderedLinkTo(raft::NodeId node) const {
  for (const auto& link : retired_) {
    if (link->node() == node && link->carries_ordered) return link.get();
  }
  return nullptr;
}

void SpareLinks::DropRetired() {
  if (retired_.size() > kRetiredMax) retired_.front()->Close();
  std::erase_if(retired_, [this](const auto& link) {
    const bool is_awaited = link->carries_ordered && events_.AwaitsAnswers(link->node());
    return !link->up() || (link->IsDrained() && !is_awaited);
  });
}

OutgoingLinks::OutgoingLinks(const PeerEnvironment& env, const LocalIdentity& identity,
                             PeerHealth& health, std::map<raft::NodeId, PeerTraffic>& traffic)
    : env_(env),
      identity_(identity),
      health_(health),
      traffic_(traffic),
      spares_(env.events, std::bind_front(&OutgoingLinks::MakeLink, this)) {}

void OutgoingLinks::SetEndpoints(const std::vector<discovery::Endpoint>& endpoints) {
  endpoints_ = endpoints;
  for (const discovery::Endpoint& endpoint : endpoints) {
    const bool dialled = std::any_of(links_.begin(), links_.end(), [&](const auto& link) {
      return link->endpoint() == endpoint && !fallback_links_.contains(link.get());
    });
    if (!dialled) links_.push_back(MakeLink(endpoint));
  }
}

void OutgoingLinks::SetAddress(raft::NodeId node,
                               const std::optional<discovery::Endpoint>& endpoint) {
  if (!endpoint) {
    addresses_.erase(node);
  } else if (addresses_.size() < kAddressesMax || addresses_.contains(node)) {
    addresses_[node].endpoint = *endpoint;
  }
}

void OutgoingLinks::DialBack(const std::string& name) {
  const raft::NodeId node = *NodeIdOf(name);
  if (connected(node)) return;
  for (const auto& link : links_) {
    if (link->last_node() == node) link->DialSoon();
  }
}

bool OutgoingLinks::all_tried() const {
  return std::all_of(links_.begin(), links_.end(),
                     [](const auto& link) { return link->up() || link->tried(); });
}

PeerLink* OutgoingLinks::LinkTo(raft::NodeId node) const {
  const auto found = by_node_.find(node);
  return found == by_node_.end() ? nullptr : found->second;
}

PeerLink* OutgoingLinks::OrderedLinkTo(raft::NodeId node) const {
  PeerLink* const retired = spares_.OrderedLinkTo(node);
  return retired != nullptr ? retired : LinkTo(node);
}

void OutgoingLinks::AppendStatus(std::vector<LinkStatus>& status) const {
  for (const auto& [node, link] : by_node_) {
    status.push_back({.peer = node,
                      .outgoing = true,
                      .created_ms = link->created_ms,
                      .queued_bytes = link->queued_bytes(),
                      .messages_sent = link->messages_sent,
                      .messages_received = 0});
  }
}

void OutgoingLinks::QueueAnnouncement() {
  for (const auto& link : links_) {
    if (link->writable()) link->QueueAnnouncement();
  }
}

void OutgoingLinks::Flush() {
  flush_needed_ = false;
  for (const auto& link : links_) {
    link->QueueHeartbeats();
    FlushAndCount(*link);
  }
  for (const auto& link : spares_.retired()) FlushAndCount(*link);
}

void OutgoingLinks::FlushAndCount(PeerLink& link) {
  link.Flush();
  if (link.last_node() == raft::kNobody) return;  // The bytes are counted once the peer is known.
  const uint64_t bytes = link.TakeBytesSent();
  if (bytes == 0) return;
  traffic_[link.last_node()].sent += bytes;
  env_.events.OnBytesSent(bytes);
}

void OutgoingLinks::ReportBusy() {
  const uint64_t now_ms = env_.state.time.monotonic_ms;
  if (now_ms - reported_busy_ms_ < BusyMarks::kReportEveryMs) return;
  reported_busy_ms_ = now_ms;
  env_.busy.MarkBusy(now_ms);
  for (const auto& [node, link] : by_node_) {
    if (link->writable()) link->QueueBusy(true);
  }
}

void OutgoingLinks::Tick(uint64_t monotonic_ms) {
  for (const auto& link : links_) link->Tick(monotonic_ms);
  if (monotonic_ms - checked_ms_ < kLinkCheckEveryMs) return;
  checked_ms_ = monotonic_ms;
  DropUnneeded();
  WatchAcks(monotonic_ms);
  ReplaceSilent(monotonic_ms);
  spares_.Tick(monotonic_ms, [this](raft::NodeId node) { return connected(node); });
  DialUnreached(monotonic_ms);
}

bool OutgoingLinks::idle() const {
  return !fallback_pending_ && spares_.empty() &&
         std::ranges::all_of(links_, [](const auto& link) { return link->idle(); });
}

std::unique_ptr<PeerLink> OutgoingLinks::MakeLink(const discovery::Endpoint& endpoint) {
  const PeerLink::Context context{.loop = env_.loop,
                                  .resolver = env_.resolver,
                                  .identity = identity_,
                                  .owner = *this,
                                  .flush_needed = flush_needed_,
                                  .clock = &env_.state.counters.clock};
  return std::make_unique<PeerLink>(context, endpoint, env_.state.settings->bind_source_addr);
}

std::unique_ptr<TlsSession> OutgoingLinks::MakeTlsSession() {
  return env_.state.settings->tls_cluster ? env_.tls->DialPeer() : nullptr;
}

PeerLink::Verdict OutgoingLinks::OnLinkUp(PeerLink& link, const Announcement& announcement) {
  using Verdict = PeerLink::Verdict;
  if (!identity_.Accepts(announcement, link.host(), env_.observer)) return Verdict::kRefuse;
  const raft::NodeId id = *NodeIdOf(announcement.node);
  if (const raft::NodeId expected = spares_.NodeOfSpare(link); expected != raft::kNobody) {
    return id == expected ? Verdict::kAccept : Verdict::kRefuse;
  }
  if (!ReachesExpectedNode(link, id)) return Verdict::kRefuse;
  PeerLink* const other = LinkTo(id);
  if (other != nullptr && !TakesOver(link, *other, announcement)) return Verdict::kNotNeeded;
  env_.observer.OnReached(announcement, link.host());
  if (announcement.node == identity_.name()) return Verdict::kNotNeeded;
  by_node_[id] = &link;
  link.created_ms = env_.state.time.wall_ms;
  link.messages_sent = 0;
  // Closing a working link would leave the outcome of its calls unknown.
  if (other != nullptr && other->host() == link.host()) {
    Retire(*other, MakeLink(other->endpoint()));
  } else if (other != nullptr) {
    other->Close();
  }
  health_.OnLinkUp(id);
  TellStandIn(id, &link);
  return Verdict::kAccept;
}

// A node's old address may now belong to another node. If that node was heard from this address,
// the link is reassigned to it, because it may have no other.
bool OutgoingLinks::ReachesExpectedNode(PeerLink& link, raft::NodeId id) {
  const auto found = fallback_links_.find(&link);
  if (found == fallback_links_.end() || found->second == id) return true;
  const auto heard = addresses_.find(id);
  if (heard == addresses_.end() || heard->second.endpoint != link.endpoint()) return false;
  found->second = id;
  return true;
}

// Whether `link` should replace `other`, which reaches the same node. An endpoint from discovery
// beats a fallback link, and the node's own name beats other endpoints. The other name probably
// resolved to a stale address and must be looked up again.
bool OutgoingLinks::TakesOver(PeerLink& link, PeerLink& other,
                              const Announcement& announcement) const {
  if (fallback_links_.contains(&link)) return false;
  return fallback_links_.contains(&other) ||
         (IsNameOf(link.endpoint().host, announcement.hostname) &&
          !IsNameOf(other.endpoint().host, announcement.hostname));
}

void OutgoingLinks::OnLinkDown(PeerLink& link) {
  const bool is_retired = spares_.IsRetired(link);
  if (spares_.NodeOfSpare(link) != raft::kNobody || (is_retired && !link.carries_ordered)) return;
  const raft::NodeId node = link.node();
  if (!is_retired) last_node_[&link] = node;
  const auto found = by_node_.find(node);
  if (found != by_node_.end() && found->second == &link) {
    by_node_.erase(found);
    for (const auto& other : links_) {
      if (other.get() != &link && other->node() == node) by_node_[node] = other.get();
    }
    TellStandIn(node, LinkTo(node));
  }
  env_.events.OnLinkBroken(node);
}

// The stand-in dials the addresses at which the home shard reaches the nodes.
void OutgoingLinks::TellStandIn(raft::NodeId node, const PeerLink* link) {
  if (env_.state.index != 0) return;
  if (link == nullptr) return env_.stand_in->SetPeer(node, std::nullopt);
  env_.stand_in->SetPeer(node, discovery::Endpoint{link->host(), link->endpoint().port});
}

void OutgoingLinks::OnLinkFailed(PeerLink& link, bool port_closed) {
  if (port_closed) {
    // If the link reached a node before, that node's process has ended.
    if (const auto reached = last_node_.extract(&link)) env_.events.OnRefused(reached.mapped());
  }
  const raft::NodeId node = link.last_node();
  if (node != raft::kNobody && !connected(node)) health_.OnLinkFailed(node);
}

void OutgoingLinks::OnTlsFailed(PeerLink& link, const std::string& why) {
  env_.observer.OnDialFailed(link.endpoint(), why);
}

// Drops links that are down and whose endpoint or address is outdated. A link that is up is dropped
// only if another one serves its node and discovery does not list it.
void OutgoingLinks::DropUnneeded() {
  std::erase_if(links_, [&](const std::unique_ptr<PeerLink>& link) {
    const auto found = fallback_links_.find(link.get());
    const bool is_fallback = found != fallback_links_.end();
    const auto is_current = [&] {
      if (!is_fallback) return std::ranges::find(endpoints_, link->endpoint()) != endpoints_.end();
      const auto address = addresses_.find(found->second);
      return address != addresses_.end() && address->second.endpoint == link->endpoint();
    };
    const bool needed = link->up() ? LinkTo(link->node()) == link.get() : is_current();
    if (needed || (!is_fallback && is_current())) return false;
    if (link->up()) env_.events.OnLinkBroken(link->node());
    last_node_.erase(link.get());
    if (is_fallback) fallback_links_.erase(found);
    return true;
  });
}

void OutgoingLinks::WatchAcks(uint64_t monotonic_ms) {
  constexpr uint64_t kMovedBytesMin = 32
                                      << 10;  // More than small packets bring between two checks.
  const auto watch = [&](const std::unique_ptr<PeerLink>& link) {
    link->WatchAcks(monotonic_ms, env_.state.time.slow_ms());
    if (link->queued_bytes() == 0 || link->acks().moved_bytes() < kMovedBytesMin) return;
    env_.events.OnBacklogMoves(link->node());
    if (link->has_huge_frame()) ReportBusy();
  };
  std::ranges::for_each(links_, watch);
  std::ranges::for_each(spares_.retired(), watch);
}

void OutgoingLinks::ReplaceSilent(uint64_t monotonic_ms) {
  for (auto& [node, link] : by_node_) {
    std::unique_ptr<PeerLink> spare = spares_.TakeReplacement(*link, monotonic_ms);
    if (spare == nullptr) continue;
    PeerLink* const silent = std::exchange(link, spare.get());
    link->created_ms = env_.state.time.wall_ms;
    Retire(*silent, std::move(spare));
  }
}

// `replacement` has the same endpoint.
void OutgoingLinks::Retire(PeerLink& link, std::unique_ptr<PeerLink> replacement) {
  if (const auto fallback = fallback_links_.extract(&link))
    fallback_links_[replacement.get()] = fallback.mapped();
  last_node_.erase(&link);
  const auto owned =
      std::ranges::find_if(links_, [&](const auto& each) { return each.get() == &link; });
  spares_.Retire(std::exchange(*owned, std::move(replacement)));
}

// Adds a fallback link for each node that has been unreached for a while. A node that has moved
// gets one at once: it has a new address, and its old link is silent. TCP would take seconds to
// report that failure.
void OutgoingLinks::DialUnreached(uint64_t monotonic_ms) {
  fallback_pending_ = false;
  for (auto& [node, address] : addresses_) {
    PeerLink* const link = LinkTo(node);
    const bool moved = link != nullptr && link->silent_ms() >= kUnansweredMs &&
                       link->host() != address.endpoint.host && IsAddress(address.endpoint.host);
    if (moved) link->Close();
    if (link != nullptr && !moved) {
      address.unreached_since_ms = 0;
      continue;
    }
    if (address.unreached_since_ms == 0) address.unreached_since_ms = monotonic_ms;
    if (!moved && monotonic_ms - address.unreached_since_ms < kUnreachedMs) {
      fallback_pending_ = true;
      continue;
    }
    const bool dialled = std::any_of(links_.begin(), links_.end(),
                                     [&, &endpoint = address.endpoint](const auto& other) {
                                       return other->endpoint() == endpoint;
                                     });
    if (dialled) continue;
    links_.push_back(MakeLink(address.endpoint));
    fallback_links_[links_.back().get()] = node;
  }
}

}  // namespace server
