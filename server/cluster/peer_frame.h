// Kinds of frames between nodes (raft/frame.h draws the frame itself).
#pragma once

#include <cstddef>
#include <cstdint>

namespace server {

// A receiver treats a larger payload as corruption and closes the connection.
inline constexpr size_t kPeerPayloadBytesMax = size_t{1} << 30;

enum class PeerFrame : uint8_t {
  kAnnouncement = 1,
  kRaft = 2,              // One encoded raft::Message of one partition.
  kHeartbeats = 3,        // Batched for all partitions: see heartbeat_rows.h.
  kHeartbeatReplies = 4,  // Batched in the same way.
  kPrepare = 5,           // Forming a cluster: see cluster_bootstrap.h.
  kPrepared = 6,
  kRegistry = 7,  // A committed registry: see registry_sync.h.
  kPart = 8,      // A piece of a large frame: see send_queue.h.
  kCall = 9,      // A client's command for a partition that the receiver leads: see forwarder.h.
  kCallReply = 10,
  kAnnouncementAgain = 11,  // Repeats the last announcement.
  kCallEnd = 13,            // Ends a blocking call: see Forwarder::Events.
  kPublish = 12,            // A Pub/Sub message for the receiver's subscribers.
  kRelay = 14,              // See relay.h.
  kDigest = 16,             // One replica's report to its partition's verifier: see digest_task.h.
  // busy u8: 1 reports long work (busy_marks.h), and 0 only keeps the link open. Reports of
  // scripts may follow; see busy_scripts.h.
  kBusy = 17,
  kBatch = 18,  // See command_batch.h for these two.
  kBatchResults = 19,
  kKillScript = 20,   // serial u64. It answers a kBusy frame on the same connection.
  kCounts = 21,       // See remote_counts.cc.
  kLogSync = 22,      // See sync_requests.h.
  kAccessHints = 23,  // See access_hints.cc.
  kLease = 24,        // See node_lease.cc.
  kExport = 25,       // See export_messages.h.
  kTier = 26,         // See tier_message.h.
  kKeys = 27,         // See key_messages.h.
  kCallRoom = 28,     // A call's header and a RoomAnswer: see reply_room.h.
  kWriteReply = 29,   // A kCallReply that must not be dropped, because its call cannot run again.
  kDownload = 30,     // See download_message.h.
  kChallenge = 32,    // See link_proof.h for these three.
  kProof = 33,
  kRefusal = 34,  // "1" if the sender belongs to a cluster, else "0".
  kClock = 35,    // stamp u64. It precedes the frames that were queued at that stamp.
};

}  // namespace server
