// Decodes received frames and passes them to the shard's inbox or to the node.
//
// Frames may be read during a long command (Peers::ReceiveNow), when the shard's state must not
// change. Raft messages for other shards are passed on then, and everything else is deferred.
#pragma once

#include <deque>
#include <functional>
#include <string>

#include "raft/frame.h"
#include "server/peer/heartbeat_rows.h"
#include "server/peer/local_identity.h"
#include "server/peer/peer_environment.h"

namespace server {

class FrameRouter {
 public:
  FrameRouter(const PeerEnvironment& env, const LocalIdentity& identity)
      : env_(env), identity_(identity) {}

  void OnFrame(const std::string& from, raft::NodeId from_id,
               const raft::FrameReader::Frame& frame);
  void OnHeartbeat(raft::NodeId from_node, const HeartbeatRow& row, bool is_reply);
  void set_out_of_elections(bool out) { out_of_elections_ = out; }

  bool deferring() const { return deferring_; }
  void set_deferring(bool deferring) { deferring_ = deferring; }
  // `bytes` is the memory that `work` holds.
  void Defer(size_t bytes, std::function<void()> work);
  void RunDeferred();
  bool has_deferred() const { return !deferred_.empty(); }
  bool can_defer() const { return deferred_bytes_ <= kDeferredBytesMax; }

 private:
  static constexpr size_t kDeferredBytesMax = 32 << 20;

  void Deliver(const Envelope& envelope, raft::Message&& message);

  const PeerEnvironment& env_;
  const LocalIdentity& identity_;
  bool out_of_elections_ = false;
  bool deferring_ = false;
  std::deque<std::function<void()>> deferred_;
  size_t deferred_bytes_ = 0;
};

}  // namespace server
