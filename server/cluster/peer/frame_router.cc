#include "server/cluster/peer/frame_router.h"

#include <optional>
#include <utility>

#include "raft/codec.h"
#include "server/cluster/forwarding/forwarder.h"
#include "server/cluster/forwarding/protocol_040.h"
#include "server/platform/logging/logging.h"

namespace server {
namespace {

bool IsElectionMessage(const raft::Message& message) {
  return std::holds_alternative<raft::PreVoteRequest>(message) ||
         std::holds_alternative<raft::PreVoteReply>(message) ||
         std::holds_alternative<raft::VoteRequest>(message) ||
         std::holds_alternative<raft::VoteReply>(message) ||
         std::holds_alternative<raft::TimeoutNow>(message);
}

}  // namespace

void FrameRouter::OnFrame(const std::string& from, raft::NodeId from_id,
                          const raft::FrameReader::Frame& frame, std::string* joined) {
  switch (static_cast<PeerFrame>(frame.header.kind)) {
    case PeerFrame::kPrepare:
    case PeerFrame::kPrepared:
    case PeerFrame::kRegistry:
    case PeerFrame::kLease:
      return env_.observer.OnFormingFrame(from, static_cast<PeerFrame>(frame.header.kind),
                                          frame.payload);
    default:
      break;
  }
  // Drop frames of another cluster, and frames that arrive before this node has joined.
  if (!identity_.IsFromOwnCluster(frame.header)) return;
  switch (static_cast<PeerFrame>(frame.header.kind)) {
    case PeerFrame::kRaft:
      if (std::optional<raft::Message> message = raft::Decode(frame.payload)) {
        ConvertFrom040(*message);
        Deliver({.partition = frame.header.partition,
                 .from = ReplicaIdOf(from_id, frame.header.from_generation),
                 .to = frame.header.to_generation},
                std::move(*message));
      } else {
        logging::Warn("node {} has sent a damaged frame", from);
      }
      return;
    case PeerFrame::kCallReply:
    case PeerFrame::kWriteReply:
      return OnCallReply(from_id, frame, joined);
    case PeerFrame::kCall:
    case PeerFrame::kCallEnd:
    case PeerFrame::kCallRoom:
    case PeerFrame::kBatch:
    case PeerFrame::kBatchResults:
    case PeerFrame::kDownload:
    case PeerFrame::kCounts:
    case PeerFrame::kLogSync:
    case PeerFrame::kAccessHints:
    case PeerFrame::kTier:
    case PeerFrame::kKeys:
    case PeerFrame::kExport:
    case PeerFrame::kPublish:
    case PeerFrame::kRelay:
      return env_.inbox.OnClientFrame(from_id, static_cast<PeerFrame>(frame.header.kind),
                                      frame.header.partition, frame.payload);
    case PeerFrame::kClock:
      return env_.state.counters.clock.Observe(base::Reader(frame.payload).Take<base::Stamp>());
    case PeerFrame::kBusy:
      if (frame.payload.starts_with('\1')) env_.busy.MarkBusy(env_.state.time.monotonic_ms);
      if (frame.payload.size() <= 1) return;
      return env_.state.counters.scripts.Decode(from_id, frame.payload.substr(1),
                                                env_.state.time.monotonic_ms);
    case PeerFrame::kDigest:
      return env_.inbox.OnDigest({.partition = frame.header.partition,
                                  .from = ReplicaIdOf(from_id, frame.header.from_generation),
                                  .to = frame.header.to_generation},
                                 frame.payload);
    default:
      return;  // The frame is from a newer version.
  }
}

void FrameRouter::OnHeartbeat(raft::NodeId from_node, const HeartbeatRow& row, bool is_reply) {
  const Envelope envelope{
      .partition = row.partition, .from = ReplicaIdOf(from_node, row.from), .to = row.to};
  if (is_reply) {
    Deliver(envelope,
            raft::HeartbeatReply{.term = row.term, .round = row.round, .last = row.value});
  } else {
    Deliver(envelope, raft::Heartbeat{.term = row.term, .commit = row.value, .round = row.round});
  }
}

// A large reply may not fit into memory twice.
void FrameRouter::OnCallReply(raft::NodeId from, const raft::FrameReader::Frame& frame,
                              std::string* joined) {
  CallHeader header;
  std::string_view reply = frame.payload;
  if (!TakeCallHeader(reply, header)) return;
  if (joined != nullptr) joined->erase(0, joined->size() - reply.size());
  env_.inbox.OnCallReply(from, frame.header.partition, header,
                         static_cast<PeerFrame>(frame.header.kind),
                         joined != nullptr ? std::move(*joined) : std::string(reply));
}

void FrameRouter::Deliver(const Envelope& envelope, raft::Message&& message) {
  if (identity_.IsRemoved(envelope.from)) return;
  if (identity_.IsFenced(envelope.from) && envelope.partition != kControlGroup) return;
  if (out_of_elections_ && IsElectionMessage(message)) return;
  env_.inbox.OnRaftMessage(envelope, std::move(message));
}

}  // namespace server
