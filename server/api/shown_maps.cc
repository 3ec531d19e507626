#include "server/api/shown_maps.h"

#include <algorithm>

namespace server {

bool ShownMap::Names(raft::NodeId master) const {
  return std::ranges::binary_search(others, master);
}

bool ShownMap::LacksMasterOf(const ShownMap& other) const {
  return !std::ranges::includes(others, other.others);
}

void MapsOfHosts::Add(const std::string& host, const ShownMapPtr& map, int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  if (hosts_.size() == kHostsMax && !hosts_.contains(host)) {
    const auto asked_ms = [](const auto& each) { return each.second.last_ms; };
    hosts_.erase(std::ranges::min_element(hosts_, {}, asked_ms));
  }
  Maps& maps = hosts_[host];
  maps.last = map;
  maps.last_ms = now_ms;
  if (maps.smallest && maps.smallest->LacksMasterOf(*map) && !map->LacksMasterOf(*maps.smallest))
    return;
  maps.smallest = map;
  maps.smallest_ms = now_ms;
}

std::optional<MapsOfHosts::Maps> MapsOfHosts::Find(const std::string& host) const {
  const std::lock_guard lock(mutex_);
  const auto found = hosts_.find(host);
  return found == hosts_.end() ? std::nullopt : std::optional(found->second);
}

void MapsOfHosts::Forget(const std::string& host) {
  const std::lock_guard lock(mutex_);
  hosts_.erase(host);
}

}  // namespace server
