// Decodes received frames and passes them to the shard's inbox or to the node.
#pragma once

#include <string>

#include "raft/frame.h"
#include "server/cluster/peer/heartbeat_rows.h"
#include "server/cluster/peer/local_identity.h"
#include "server/cluster/peer/peer_events.h"

namespace server {

class FrameRouter {
 public:
  FrameRouter(const PeerEnvironment& env, const LocalIdentity& identity)
      : env_(env), identity_(identity) {}

  // If the payload is a string of its own, `joined` points to it, and may be moved from.
  void OnFrame(const std::string& from, raft::NodeId from_id, const raft::FrameReader::Frame& frame,
               std::string* joined);
  void OnHeartbeat(raft::NodeId from_node, const HeartbeatRow& row, bool is_reply);
  void set_out_of_elections(bool out) { out_of_elections_ = out; }

 private:
  void OnCallReply(raft::NodeId from, const raft::FrameReader::Frame& frame, std::string* joined);
  void Deliver(const Envelope& envelope, raft::Message&& message);

  const PeerEnvironment& env_;
  const LocalIdentity& identity_;
  bool out_of_elections_ = false;
};

}  // namespace server
