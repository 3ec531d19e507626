// What leaves for peers: frames, and heartbeats of all partitions together.
#include <utility>

#include "raft/codec.h"
#include "server/peer/peers.h"

namespace server {

void Peers::KeepUnsent(raft::NodeId to, const raft::FrameHeader& header, std::string payload) {
  unsent_.Keep(to, header, std::move(payload), env_.state.time.monotonic_ms);
}

void Peers::SendUnsent() {
  if (unsent_.empty()) return;
  unsent_.SendAll(
      [this](raft::NodeId to, const raft::FrameHeader& header, const std::string& payload) {
        PeerLink* link = OrderedLinkTo(to);
        SendQueue* queue = link != nullptr ? link->Queue() : nullptr;
        if (queue == nullptr) return false;
        queue->BeginBulk(header).append(payload);
        queue->EndBulk();
        ++link->messages_sent;
        return true;
      },
      env_.state.time.monotonic_ms);
}

void Peers::Send(raft::NodeId to, PeerFrame kind, std::string_view payload) {
  PeerLink* link = LinkTo(to);
  std::string* buffer = link != nullptr ? link->Buffer() : nullptr;
  if (buffer == nullptr) return;
  raft::AppendFrame({.kind = static_cast<uint8_t>(kind), .incarnation = incarnation_}, payload,
                    *buffer);
}

void Peers::SendDigest(uint32_t partition, raft::NodeId from, raft::NodeId to,
                       std::string_view report) {
  PeerLink* link = LinkTo(NodeOf(to));
  std::string* buffer = link != nullptr ? link->Buffer() : nullptr;
  if (buffer == nullptr) return;
  raft::AppendFrame({.kind = static_cast<uint8_t>(PeerFrame::kDigest),
                     .partition = partition,
                     .incarnation = incarnation_,
                     .from_generation = GenerationOf(from),
                     .to_generation = GenerationOf(to)},
                    report, *buffer);
  ++link->messages_sent;
}

void Peers::SendRaft(uint32_t partition, raft::NodeId from, raft::NodeId to,
                     const raft::Message& message) {
  const bool is_piece = std::holds_alternative<raft::SnapshotChunk>(message);
  const bool of_snapshot = is_piece || std::holds_alternative<raft::SnapshotReply>(message);
  PeerLink* link = is_piece ? OrderedLinkTo(NodeOf(to)) : LinkTo(NodeOf(to));
  std::string* buffer = link != nullptr ? link->Buffer() : nullptr;
  const raft::FrameHeader header{.kind = static_cast<uint8_t>(PeerFrame::kRaft),
                                 .partition = partition,
                                 .incarnation = incarnation_,
                                 .from_generation = GenerationOf(from),
                                 .to_generation = GenerationOf(to)};
  if (buffer == nullptr || (of_snapshot && unsent_.HasFor(NodeOf(to)))) {
    if (!of_snapshot) return;  // Raft repeats all others by itself.
    std::string payload;
    raft::Encode(message, payload);
    return KeepUnsent(NodeOf(to), header, std::move(payload));
  }
  HeartbeatRow row{.partition = partition, .from = GenerationOf(from), .to = GenerationOf(to)};
  if (const auto* heartbeat = std::get_if<raft::Heartbeat>(&message)) {
    row.term = heartbeat->term;
    row.value = heartbeat->commit;
    row.round = heartbeat->round;
    return link->heartbeats.rows.push_back(row);
  }
  if (const auto* reply = std::get_if<raft::HeartbeatReply>(&message)) {
    row.term = reply->term;
    row.value = reply->last;
    row.round = reply->round;
    return link->heartbeat_replies.rows.push_back(row);
  }
  if (is_piece || std::holds_alternative<raft::Append>(message)) {
    SendQueue& queue =
        *link->Queue();  // Asked once: this message may fill it, and then it is null.
    raft::Encode(message, queue.BeginBulk(header));
    queue.EndBulk();
    link->carries_ordered = link->carries_ordered || is_piece;
  } else {
    const size_t begin = raft::BeginFrame(header, *buffer);
    raft::Encode(message, *buffer);
    raft::EndFrame(begin, *buffer);
  }
  ++link->messages_sent;
}

void Peers::SendHeartbeatsNow() {
  for (const auto& link : links_) {
    GatherHeartbeats(*link);
    link->TryFlush();
  }
}

void Peers::GatherHeartbeats(PeerLink& link) {
  std::string* buffer = link.Buffer();
  if (buffer == nullptr) return;
  const auto append = [&](PeerFrame kind, PeerLink::Heartbeats& heartbeats) {
    if (heartbeats.rows.empty()) return;
    const size_t begin = raft::BeginFrame(
        {.kind = static_cast<uint8_t>(kind), .incarnation = incarnation_}, *buffer);
    heartbeats.writer.Write(heartbeats.rows, *buffer);
    raft::EndFrame(begin, *buffer);
    ++link.messages_sent;
  };
  append(PeerFrame::kHeartbeats, link.heartbeats);
  append(PeerFrame::kHeartbeatReplies, link.heartbeat_replies);
}

}  // namespace server
