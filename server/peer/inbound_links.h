// Listens on the cluster bus, owns the accepted links, and closes them when they time out.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/io/listener.h"
#include "server/peer/inbound_link.h"

namespace server {

class InboundLinks {
 public:
  InboundLinks(const PeerEnvironment& env, const LocalIdentity& identity, FrameRouter& router,
               std::map<raft::NodeId, PeerTraffic>& traffic,
               std::function<void(raft::NodeId)> on_beat);

  // Peers documents this.
  bool Start(const std::vector<std::string>& hosts, int bus_port);

  // A busy peer may be silent on its shards' links for long, so this takes the slow clock.
  void Tick(uint64_t slow_ms);
  bool flush_needed() const { return !closed_.empty(); }
  void Flush() { closed_.clear(); }
  void AppendStatus(std::vector<LinkStatus>& status) const;

 private:
  void LimitUnidentified();
  void OnClosed(InboundLink& link);

  const PeerEnvironment& env_;
  RunningClock clock_;
  uint64_t checked_ms_ = 0;  // On clock_.
  const InboundLink::Context context_;
  std::vector<std::unique_ptr<InboundLink>> links_;  // Oldest first.
  std::vector<std::unique_ptr<InboundLink>> closed_;
  std::vector<std::unique_ptr<Listener>> listeners_;
};

}  // namespace server
