#include "server/cluster/forwarding/remote_trackers.h"

namespace server {

bool RemoteTrackers::TracksReads(raft::NodeId node, uint64_t client) const {
  const auto clients = trackers_.find(node);
  return clients != trackers_.end() && clients->second.contains({client, false});
}

std::vector<uint64_t> RemoteTrackers::ReadersOn(raft::NodeId node) const {
  std::vector<uint64_t> readers;
  if (const auto clients = trackers_.find(node); clients != trackers_.end()) {
    for (const auto& [key, tracker] : clients->second) {
      if (tracker->prefixes.empty()) readers.push_back(key.first);
    }
  }
  return readers;
}

TrackedKeys::TrackerPtr RemoteTrackers::For(raft::NodeId node, const CallOrigin& origin) {
  const auto& clients = trackers_[node];
  const auto found = clients.find({origin.client, false});
  const std::shared_ptr<Tracker> tracker =
      found != clients.end() ? found->second : Add(node, origin.client, {});
  tracker->state->no_loop = origin.no_loop;
  return tracker;
}

void RemoteTrackers::SetPrefixes(raft::NodeId node, uint64_t client,
                                 std::vector<std::string> prefixes, bool no_loop) {
  Remove(node, {client, true});
  if (!prefixes.empty()) Add(node, client, std::move(prefixes))->state->no_loop = no_loop;
}

std::shared_ptr<Tracker> RemoteTrackers::Add(raft::NodeId node, uint64_t client,
                                             std::vector<std::string> prefixes) {
  auto tracker = std::make_shared<Tracker>();
  tracker->state = std::make_shared<TrackingClient>();
  tracker->state->on = true;  // The client's own node knows when it switches tracking off.
  tracker->client = RemoteClientId(node, client);
  tracker->node = node;
  tracker->prefixes = std::move(prefixes);
  keys_.Add(tracker);
  return trackers_[node][{client, !tracker->prefixes.empty()}] = tracker;
}

void RemoteTrackers::RemoveClient(raft::NodeId node, uint64_t client) {
  Remove(node, {client, false});
  Remove(node, {client, true});
}

void RemoteTrackers::Remove(raft::NodeId node, const Key& key) {
  const auto clients = trackers_.find(node);
  if (clients == trackers_.end()) return;
  if (const auto removed = clients->second.extract(key)) removed.mapped()->state->gone = true;
  if (clients->second.empty()) trackers_.erase(clients);
}

bool RemoteTrackers::RemoveNode(raft::NodeId node) {
  const auto removed = trackers_.extract(node);
  if (!removed) return false;
  for (const auto& [client, tracker] : removed.mapped()) tracker->state->gone = true;
  return true;
}

std::vector<raft::NodeId> RemoteTrackers::nodes() const {
  std::vector<raft::NodeId> all;
  all.reserve(trackers_.size());
  for (const auto& [node, clients] : trackers_) all.push_back(node);
  return all;
}

}  // namespace server
