#include "server/forwarding/remote_trackers.h"

namespace server {

TrackedKeys::TrackerPtr RemoteTrackers::For(raft::NodeId node, const CallOrigin& origin) {
  if (!origin.tracks) return nullptr;
  std::shared_ptr<Tracker>& tracker = trackers_[node][origin.client];
  if (tracker == nullptr) {
    tracker = std::make_shared<Tracker>();
    tracker->state = std::make_shared<TrackingClient>();
    tracker->state->on = true;  // The client's own node knows when it switches tracking off.
    tracker->client = RemoteClientId(node, origin.client);
    tracker->node = node;
    keys_.Add(tracker);
  }
  tracker->state->no_loop = origin.no_loop;
  return tracker;
}

void RemoteTrackers::RemoveClient(raft::NodeId node, uint64_t client) {
  const auto clients = trackers_.find(node);
  if (clients == trackers_.end()) return;
  if (const auto removed = clients->second.extract(client)) removed.mapped()->state->gone = true;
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
