// Cluster: what operators ask for, and how far it has come.
#include <algorithm>

#include "server/cluster/cluster.h"

namespace server {
namespace {

constexpr uint64_t kRequestMs = 60'000;
constexpr size_t kRequestsAtOnce = 16;

}  // namespace

std::optional<std::string> Cluster::Ask(std::map<std::string, uint64_t>& requests,
                                        std::string_view name) {
  if (requests.size() >= kRequestsAtOnce) return "Too much of that is under way";
  requests[std::string(name)] = now_ms_ + kRequestMs;
  announce_soon_ = true;
  return std::nullopt;
}

std::optional<std::string> Cluster::Forget(std::string_view name) {
  if (!registry_) return "The cluster is not formed";
  if (auto why = WhyNotForget(*registry_, Facts(), name)) return why;
  return Ask(forget_, name);
}

std::optional<std::string> Cluster::Drain(std::string_view name) {
  if (!registry_) return "The cluster is not formed";
  const RegistryNode* node = registry_->Find(name);
  undrain_.erase(std::string(name));
  if (node != nullptr && node->state == RegistryNode::State::kDraining) return std::nullopt;
  if (auto why = WhyNotDrain(*registry_, Facts(), name)) return why;
  return Ask(drain_, name);
}

std::optional<std::string> Cluster::Undrain(std::string_view name) {
  if (!registry_) return "The cluster is not formed";
  const RegistryNode* node = registry_->Find(name);
  const bool asked = drain_.erase(std::string(name)) != 0;
  if (node == nullptr) return "Unknown node " + std::string(name);
  if (node->state != RegistryNode::State::kDraining) {
    if (asked) return std::nullopt;
    return "The node is not being drained";
  }
  return Ask(undrain_, name);
}

Cluster::Drained Cluster::IsDrained(std::string_view name) const {
  if (!registry_) return Drained::kCancelled;
  const RegistryNode* node = registry_->Find(name);
  const std::string key(name);
  if (undrain_.contains(key) || node == nullptr) return Drained::kCancelled;
  if (node->state == RegistryNode::State::kActive) {
    return drain_.contains(key) ? Drained::kNotYet : Drained::kCancelled;
  }
  // Removed or leaving: it was forgotten meanwhile, and is emptied all the same.
  if (!server::IsDrained(*registry_, Facts(), name)) return Drained::kNotYet;
  if (key == name_) {
    return events_.replicas && events_.replicas() != 0 ? Drained::kNotYet : Drained::kYes;
  }
  const auto peer = peers_.find(key);
  const auto known = nodes_.find(key);
  const bool there = peer != peers_.end() && known != nodes_.end() && known->second.connected;
  // What it has to wipe it knows by now, and says how far that is.
  const bool wiped =
      there && peer->second.said.registry >= registry_->revision && peer->second.said.replicas == 0;
  return wiped || !there ? Drained::kYes : Drained::kNotYet;
}

RebalanceProgress Cluster::Progress() const {
  if (!registry_) return {};
  if (events_.control_leader()) return ProgressOf(*registry_, Facts(), target_);
  if (seen_revision_ != registry_->revision) seen_target_ = {};
  seen_revision_ = registry_->revision;
  return ProgressOf(*registry_, Facts(), seen_target_);
}

size_t Cluster::UnsettledPartitions() const {
  if (!registry_) return 0;
  const ControlFacts facts = Facts();
  size_t unsettled = 0;
  for (uint32_t id = 0; id < registry_->places.size(); ++id) {
    const auto found = facts.settled.find(id);
    unsettled += found == facts.settled.end() || found->second < registry_->places[id].since;
  }
  return unsettled;
}

// Since when each partition has had no leader that this node hears of.
void Cluster::WatchLeaders() {
  leaderless_since_ms_.resize(places_.size());
  for (size_t id = 0; id < places_.size(); ++id) {
    const ClusterNode* leader = NodeWithId(places_[id].leader);
    const bool led = leader != nullptr && leader->connected &&
                     !(leader->id == self() && IsLostHere(static_cast<uint32_t>(id)));
    uint64_t& since_ms = leaderless_since_ms_[id];
    since_ms = led ? 0 : since_ms == 0 ? std::max<uint64_t>(now_ms_, 1) : since_ms;
  }
}

}  // namespace server
