#include "server/peer/spare_links.h"

#include <algorithm>

namespace server {
namespace {

constexpr uint64_t kSilentLinkMs = 150;  // A few heartbeat intervals.
constexpr uint64_t kSpareKeptMs = 10'000;
constexpr size_t kRetiredMax = 64;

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

}  // namespace server
