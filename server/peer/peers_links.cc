// Peers: the links that this shard dials.
#include <algorithm>

#include "server/peer/peers.h"

namespace server {
namespace {

constexpr size_t kAddressesMax = 2000;
constexpr uint64_t kUnreachedMs = 200;  // The configured endpoints come first.
constexpr uint64_t kLookEveryMs = 50;
constexpr uint64_t kUnansweredMs = 500;

// What is announced may lack the end, which search domains complete.
bool IsNameOf(const std::string& host, const std::string& announced) {
  return !announced.empty() && (host == announced || host.starts_with(announced + "."));
}

}  // namespace

void Peers::SetEndpoints(const std::vector<discovery::Endpoint>& endpoints) {
  endpoints_ = endpoints;
  for (const discovery::Endpoint& endpoint : endpoints) {
    const bool dialled = std::any_of(links_.begin(), links_.end(), [&](const auto& link) {
      return link->endpoint() == endpoint && !found_links_.contains(link.get());
    });
    if (!dialled) AddLink(endpoint);
  }
}

bool Peers::all_tried() const {
  return std::all_of(links_.begin(), links_.end(),
                     [](const auto& link) { return link->up() || link->tried(); });
}

void Peers::AddLink(const discovery::Endpoint& endpoint) { links_.push_back(MakeLink(endpoint)); }

std::unique_ptr<PeerLink> Peers::MakeLink(const discovery::Endpoint& endpoint) {
  auto made = std::make_unique<PeerLink>(
      env_.loop.raw(), env_.resolver, endpoint,
      PeerLink::Events{.on_up =
                           [this](PeerLink& link, const Announcement& announcement) {
                             return OnLinkUp(link, announcement);
                           },
                       .on_down = [this](PeerLink& link) { OnLinkDown(link); },
                       .on_failed =
                           [this](PeerLink& link) {
                             // Unless another link reaches it.
                             const raft::NodeId node = link.last_node();
                             if (node != raft::kNobody && !connected(node)) OnLinkFailed(node);
                           },
                       .on_refused =
                           [this](PeerLink& link) {
                             // It was there, and now nobody listens on its port: its process is
                             // gone.
                             const auto found = last_node_.find(&link);
                             if (found == last_node_.end()) return;
                             env_.events.OnRefused(found->second);
                             last_node_.erase(found);
                           },
                       .on_tls_failed =
                           [this](PeerLink& link, const std::string& why) {
                             env_.observer.OnDialFailed(link.endpoint(), why);
                           }},
      env_.state.settings->tls_cluster ? [this] { return env_.tls->DialPeer(); }
                                       : PeerLink::DialSession());
  made->set_source(env_.state.settings->bind_source_addr);
  made->set_greeting(Greeting(), announced_);
  return made;
}

PeerLink::Verdict Peers::OnLinkUp(PeerLink& link, const Announcement& announcement) {
  using Verdict = PeerLink::Verdict;
  if (!Acceptable(announcement, link.host())) return Verdict::kRefuse;
  const raft::NodeId id = *NodeIdOf(announcement.node);
  if (IsSpare(link)) {
    const auto spare = spares_.find(id);
    const bool is_its = spare != spares_.end() && spare->second.link.get() == &link;
    return is_its ? Verdict::kAccept : Verdict::kRefuse;
  }
  if (!IsMeant(link, id)) return Verdict::kRefuse;
  PeerLink* const other = LinkTo(id);
  if (other != nullptr && !TakesOver(link, *other, announcement)) return Verdict::kNotNeeded;
  env_.observer.OnReached(announcement, link.host());
  if (announcement.node == announcement_.node) return Verdict::kNotNeeded;  // Ourselves.
  by_node_[id] = &link;
  link.created_ms = env_.state.time.wall_ms;
  link.messages_sent = 0;
  if (other != nullptr) other->Close();
  OnLinkIsUp(id);
  return Verdict::kAccept;
}

// A node's old address may now belong to another node. If that node was heard from this address,
// the link is reassigned to it, because it may have no other.
bool Peers::IsMeant(PeerLink& link, raft::NodeId id) {
  const auto found = found_links_.find(&link);
  if (found == found_links_.end() || found->second == id) return true;
  const auto heard = addresses_.find(id);
  if (heard == addresses_.end() || heard->second.endpoint != link.endpoint()) return false;
  found->second = id;
  return true;
}

// Whether a node that `other` reaches is to be reached by `link` from now on: by discovery's
// endpoints rather than where it was heard, and among them by its own name. What the other one's
// name stood for was another's before, and is to be looked up again.
bool Peers::TakesOver(PeerLink& link, PeerLink& other, const Announcement& announcement) const {
  if (found_links_.contains(&link)) return false;
  return found_links_.contains(&other) || (IsNameOf(link.endpoint().host, announcement.hostname) &&
                                           !IsNameOf(other.endpoint().host, announcement.hostname));
}

void Peers::DialBack(const std::string& name) {
  const raft::NodeId node = *NodeIdOf(name);
  if (connected(node)) return;
  for (const auto& link : links_) {
    if (link->last_node() == node) link->DialSoon();
  }
}

void Peers::OnLinkDown(PeerLink& link) {
  const bool is_retired = IsRetired(link);
  if (IsSpare(link) || (is_retired && !link.carries_ordered)) return;
  const raft::NodeId node = link.node();
  if (!is_retired) last_node_[&link] = node;
  const auto found = by_node_.find(node);
  if (found != by_node_.end() && found->second == &link) {
    by_node_.erase(found);
    for (const auto& other : links_) {
      if (other.get() != &link && other->node() == node) by_node_[node] = other.get();
    }
  }
  env_.events.OnLinkBroken(node);
}

void Peers::SetAddress(raft::NodeId node, const std::optional<discovery::Endpoint>& endpoint) {
  if (!endpoint) {
    addresses_.erase(node);
  } else if (addresses_.size() < kAddressesMax || addresses_.contains(node)) {
    addresses_[node].endpoint = *endpoint;
  }
}

// What nobody needs any more: discovery's endpoints that it names no longer, and addresses that
// were heard, once they are dialled in vain or another link reaches the node.
void Peers::DropLinks() {
  std::erase_if(links_, [&](const std::unique_ptr<PeerLink>& link) {
    const auto found = found_links_.find(link.get());
    const bool is_found = found != found_links_.end();
    const auto is_current = [&] {
      if (!is_found) return std::ranges::find(endpoints_, link->endpoint()) != endpoints_.end();
      const auto address = addresses_.find(found->second);
      return address != addresses_.end() && address->second.endpoint == link->endpoint();
    };
    const bool needed = link->up() ? LinkTo(link->node()) == link.get() : is_current();
    if (needed || (!is_found && is_current())) return false;
    if (link->up()) env_.events.OnLinkBroken(link->node());
    last_node_.erase(link.get());
    if (is_found) found_links_.erase(found);
    return true;
  });
}

// A node that has been heard and not reached for a while has an address of its own dialled. That is
// so at once for one that has moved: it was heard elsewhere, and where it was nothing is answered
// any more, be it only by silence, which TCP takes seconds to call a failure.
void Peers::DialUnreached(uint64_t monotonic_ms) {
  if (monotonic_ms - last_look_ms_ < kLookEveryMs) return;
  last_look_ms_ = monotonic_ms;
  DropLinks();
  ReplaceSilentLinks(monotonic_ms);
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
    if (!moved && monotonic_ms - address.unreached_since_ms < kUnreachedMs) continue;
    const bool dialled = std::any_of(links_.begin(), links_.end(),
                                     [&, &endpoint = address.endpoint](const auto& other) {
                                       return other->endpoint() == endpoint;
                                     });
    if (dialled) continue;
    AddLink(address.endpoint);
    found_links_[links_.back().get()] = node;
  }
}

}  // namespace server
