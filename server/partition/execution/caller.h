// What a partition must know about the client whose command it runs. It travels with the command to
// other threads, and in part to other nodes. A batch carries neither `tracker` nor `rights`.
#pragma once

#include <cstdint>
#include <memory>

#include "discovery/partition_map.h"
#include "raft/core/types.h"
#include "server/call/tracker.h"
#include "server/platform/acl/user.h"

namespace server {

// Sets a remote client's id apart from local ones, since node ids are random. Its own inverse.
constexpr uint64_t RemoteClientId(raft::NodeId node, uint64_t client) {
  return client == 0 ? 0 : node ^ client;
}

struct Caller {
  uint64_t client = 0;  // Its id, or 0 for the node itself.
  int resp_version = 2;
  bool stale = false;      // A follower may answer a read.
  bool touches = true;     // False: CLIENT NO-TOUCH.
  bool any_slot = false;   // Its node forwards, so it may combine the slots of a partition.
  bool forwards = false;   // Its commands are forwarded regardless of cluster-view.
  bool redirects = false;  // They are not, unless `forwards`: it uses redis-cluster-port.
  bool remote = false;     // It belongs to another node, which retries by itself.
  bool encrypted = false;  // MOVED must name the TLS port.
  bool tracks = false;     // CLIENT TRACKING is on, so NOLOOP needs `client` with each write.
  bool no_loop = false;    // See TrackingClient. A leader on another node learns it from each call.
  bool downloads = false;  // The reply may be a DownloadTicket.
  // The partition's epoch in the map that has routed the command. It runs only in that epoch.
  discovery::SlotEpoch slot_epoch = 0;
  // The node that has sent the command and keeps its statistics. kNobody: they stay here.
  raft::NodeId counted_by = raft::kNobody;
  std::shared_ptr<const Tracker> tracker = nullptr;   // Set if its reads are tracked.
  std::shared_ptr<const acl::User> rights = nullptr;  // For scripts. Null means unrestricted.

  // `by_default`: Settings::forwards().
  bool IsForwarded(bool by_default) const { return forwards || (by_default && !redirects); }
  bool operator==(const Caller&) const = default;
};

}  // namespace server
