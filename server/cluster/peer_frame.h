// Kinds of frames between nodes (raft/frame.h draws the frame itself).
#pragma once

#include <cstddef>
#include <cstdint>

namespace server {

// A peer takes a larger payload for damage, and closes the connection.
inline constexpr size_t kPeerPayloadBytesMax = size_t{1} << 30;

enum class PeerFrame : uint8_t {
  kAnnouncement = 1,
  kRaft = 2,              // One encoded raft::Message of one partition.
  kHeartbeats = 3,        // Of all partitions: see heartbeat_rows.h.
  kHeartbeatReplies = 4,  // The same.
  kPrepare = 5,           // Forming a cluster: see cluster.h.
  kPrepared = 6,
  kRegistry = 7,  // A committed registry: ends forming, and from then on brings every newer one.
  kPart = 8,      // A piece of a large frame: see send_queue.h.
  kCall = 9,      // A client's command for a partition that the receiver leads: see forwarder.h.
  kCallReply = 10,
  kAnnouncementAgain = 11,  // Nothing is new since the last one. Only to who has kFeatureAgain.
  kCallEnd = 13,            // Of a call that waits for keys: see Forwarder::Events.
  kPublish = 12,            // A message for the receiver's listeners: see shard_messages.cc.
  kRelay = 14,              // See relay.h.
  kDigest = 16,             // One replica's report to its partition's verifier: see digest_task.h.
};

}  // namespace server
