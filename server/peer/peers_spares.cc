// Peers: a link that is silent is replaced by a new one to the same place. TCP repeats lost packets
// ever more slowly, and holds back all that comes behind them: where a fifth of the packets is
// lost, one connection is silent for seconds again and again, and a new one speaks within 200 ms.
//
// The old connection goes on until all that was written to it has arrived. Raft does not mind that
// messages overtake each other; what does (forwarded calls, pieces of snapshots) stays on the
// oldest connection as long as anything of it is on its way.
#include <algorithm>
#include <utility>

#include "server/peer/peers.h"

namespace server {
namespace {

constexpr uint64_t kSilentLinkMs = 150;  // Some heartbeats.
constexpr uint64_t kSpareKeptMs = 10'000;
constexpr size_t kRetiredMax = 64;

}  // namespace

bool Peers::IsSpare(const PeerLink& link) const {
  return std::ranges::any_of(spares_,
                             [&](const auto& spare) { return spare.second.link.get() == &link; });
}

bool Peers::IsRetired(const PeerLink& link) const {
  return std::ranges::any_of(retired_, [&](const auto& other) { return other.get() == &link; });
}

PeerLink* Peers::OrderedLinkTo(raft::NodeId node) const {
  for (const auto& link : retired_) {
    if (link->node() == node && link->carries_ordered) return link.get();
  }
  return LinkTo(node);
}

void Peers::ReplaceSilentLinks(uint64_t monotonic_ms) {
  for (auto& [node, link] : by_node_) {
    link->WatchSilence(monotonic_ms);
    if (link->silent_ms() < kSilentLinkMs) continue;
    Spare& spare = spares_[node];
    spare.needed_ms = monotonic_ms;
    if (spare.link == nullptr) spare.link = MakeLink(link->endpoint());
    if (spare.link->up()) UseSpare(link, spare.link);
  }
  std::erase_if(spares_, [&](const auto& each) {
    return !connected(each.first) || monotonic_ms - each.second.needed_ms > kSpareKeptMs;
  });
  for (const auto& [node, spare] : spares_) spare.link->Tick(monotonic_ms);
  DropRetired();
}

void Peers::UseSpare(PeerLink*& link, std::unique_ptr<PeerLink>& spare) {
  const auto place =
      std::ranges::find_if(links_, [&](const auto& other) { return other.get() == link; });
  if (auto found = found_links_.extract(link)) {
    found.key() = spare.get();
    found_links_.insert(std::move(found));
  }
  last_node_.erase(link);
  link = spare.get();
  link->created_ms = env_.state.time.wall_ms;
  retired_.push_back(std::exchange(*place, std::move(spare)));
  spare = MakeLink(link->endpoint());  // Where it was silent once it will be again.
}

void Peers::DropRetired() {
  if (retired_.size() > kRetiredMax) retired_.front()->Close();
  std::erase_if(retired_, [this](const auto& link) {
    const bool is_awaited = link->carries_ordered && env_.events.AwaitsAnswers(link->node());
    return !link->up() || (link->IsDrained() && !is_awaited);
  });
}

}  // namespace server
