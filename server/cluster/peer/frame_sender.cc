#include "server/cluster/peer/frame_sender.h"

#include <utility>

#include "base/field_codec.h"
#include "raft/codec.h"
#include "resp/writer.h"
#include "server/cluster/forwarding/call_codec.h"
#include "server/cluster/forwarding/protocol_040.h"
#include "server/cluster/peer/stand_in.h"
#include "server/partition/execution/errors.h"

namespace server {
namespace {

bool IsWritable(const PeerLink* link) { return link != nullptr && link->writable(); }
bool TakesBulk(const PeerLink* link) { return link != nullptr && link->takes_bulk(); }

// A long queue counts as full once the process has reached its limit.
bool MayQueueMore(const ShardState& state, size_t queued_bytes) {
  constexpr size_t kUnaskedBytes = 4 << 20;
  return queued_bytes <= kUnaskedBytes ||
         base::MayAllocate(state.memory, base::MemoryUse::kUpkeep, kUnaskedBytes / 4);
}

// Returns nullopt unless the message is a heartbeat or its reply.
std::optional<HeartbeatRow> HeartbeatRowOf(uint32_t partition, raft::NodeId from, raft::NodeId to,
                                           const raft::Message& message) {
  const auto row = [&](raft::Term term, uint64_t value, uint64_t round) {
    return HeartbeatRow{partition, GenerationOf(from), GenerationOf(to), term, value, round};
  };
  if (const auto* heartbeat = std::get_if<raft::Heartbeat>(&message))
    return row(heartbeat->term, heartbeat->commit, heartbeat->round);
  if (const auto* reply = std::get_if<raft::HeartbeatReply>(&message))
    return row(reply->term, reply->last, reply->round);
  return std::nullopt;
}

// `encode` appends the payload to its argument.
template <typename Encoder>
void QueueBulk(PeerLink& link, const raft::FrameHeader& header, const Encoder& encode) {
  SendQueue& queue = link.Queue();
  encode(queue.BeginBulk(header).own());
  queue.EndBulk();
  ++link.messages_sent;
}

void QueueShared(PeerLink& link, const raft::FrameHeader& header, const raft::Message& message) {
  SendQueue& queue = link.Queue();
  raft::Encode(message, queue.BeginBulk(header));
  queue.EndBulk();
  ++link.messages_sent;
}

}  // namespace

class FrameSender::PartitionTransport final : public raft::Transport {
 public:
  PartitionTransport(FrameSender& sender, uint32_t partition)
      : sender_(sender), partition_(partition) {}
  void set_self(raft::NodeId self) { self_ = self; }
  void Send(raft::NodeId to, raft::Message message) override {
    sender_.SendRaft(partition_, self_, to, std::move(message));
  }
  void SetKeepAlives(std::span<const raft::Core::Envelope> messages) override {
    sender_.SetKeepAlives(partition_, self_, messages);
  }

 private:
  FrameSender& sender_;
  const uint32_t partition_;
  raft::NodeId self_ = raft::kNobody;
};

FrameSender::FrameSender(const PeerEnvironment& env, const LocalIdentity& identity,
                         OutgoingLinks& links, PeerHealth& health)
    : state_(env.state),
      stand_in_(env.stand_in),
      identity_(identity),
      links_(links),
      health_(health) {}

FrameSender::~FrameSender() = default;

raft::Transport& FrameSender::TransportFor(uint32_t partition, raft::NodeId self) {
  std::unique_ptr<PartitionTransport>& transport = transports_[partition];
  if (!transport) transport = std::make_unique<PartitionTransport>(*this, partition);
  transport->set_self(self);
  return *transport;
}

void FrameSender::Send(raft::NodeId to, PeerFrame kind, std::string_view payload) {
  const bool is_ordered = kind == PeerFrame::kPublish;
  PeerLink* const link = is_ordered ? links_.OrderedLinkTo(to) : links_.LinkTo(to);
  if (!IsWritable(link)) return;
  if (kind == PeerFrame::kPublish && !MayQueueMore(state_, link->queued_bytes())) return;
  if (is_ordered) link->carries_ordered = true;
  const raft::FrameHeader header = identity_.HeaderFor(kind);
  link->messages_in_bulk = payload.size() > SendQueue::kChunkBytes ||
                           (link->messages_in_bulk && link->queued_bytes() != 0);
  if (!link->messages_in_bulk) return raft::AppendFrame(header, payload, link->Queue().urgent());
  if (link->takes_bulk()) QueueBulk(*link, header, [&](std::string& out) { out += payload; });
}

void FrameSender::SetKeepAlives(uint32_t partition, raft::NodeId from,
                                std::span<const raft::Core::Envelope> messages) {
  if (stand_in_ == nullptr) return;
  std::vector<StandIn::KeepAlive> keep_alives;
  for (const raft::Core::Envelope& each : messages) {
    keep_alives.push_back({.to = NodeOf(each.to),
                           .row = *HeartbeatRowOf(partition, from, each.to, each.message),
                           .is_reply = raft::IsReply(each.message)});
  }
  stand_in_->SetKeepAlives(state_.index, partition, std::move(keep_alives));
}

raft::FrameHeader FrameSender::ReplicaHeader(PeerFrame kind, uint32_t partition, raft::NodeId from,
                                             raft::NodeId to) const {
  raft::FrameHeader header = identity_.HeaderFor(kind, partition);
  header.from_generation = GenerationOf(from);
  header.to_generation = GenerationOf(to);
  return header;
}

void FrameSender::SendDigest(uint32_t partition, raft::NodeId from, raft::NodeId to,
                             std::string_view report) {
  PeerLink* const link = links_.LinkTo(NodeOf(to));
  if (!IsWritable(link)) return;
  raft::AppendFrame(ReplicaHeader(PeerFrame::kDigest, partition, from, to), report,
                    link->Queue().urgent());
  ++link->messages_sent;
}

void FrameSender::SendRaft(uint32_t partition, raft::NodeId from, raft::NodeId to,
                           raft::Message message) {
  if (state_.topology->protocol_version <= kProtocolOf040) ConvertFor040(message);
  const bool is_chunk = std::holds_alternative<raft::SnapshotChunk>(message);
  const bool is_snapshot = is_chunk || std::holds_alternative<raft::SnapshotReply>(message);
  PeerLink* const link = is_chunk ? links_.OrderedLinkTo(NodeOf(to)) : links_.LinkTo(NodeOf(to));
  const raft::FrameHeader header = ReplicaHeader(PeerFrame::kRaft, partition, from, to);
  if (!(is_chunk ? TakesBulk(link) : IsWritable(link)) ||
      (is_snapshot && unsent_.HasFor(NodeOf(to)))) {
    if (!is_snapshot) return;  // Raft resends all other messages.
    std::string payload;
    raft::Encode(message, payload);
    return unsent_.Keep(NodeOf(to), header, std::move(payload), state_.time.slow_ms());
  }
  if (const std::optional<HeartbeatRow> row = HeartbeatRowOf(partition, from, to, message))
    return link->AddHeartbeat(*row, raft::IsReply(message));
  const bool is_append = std::holds_alternative<raft::Append>(message);
  if (is_append && (!link->takes_appends() || !MayQueueMore(state_, link->queued_bytes()))) return;
  if (is_chunk) link->carries_ordered = true;
  if (is_chunk || is_append) return QueueShared(*link, header, message);
  std::string& out = link->Queue().urgent();
  const size_t begin = raft::BeginFrame(header, out);
  raft::Encode(message, out);
  raft::EndFrame(begin, out);
  ++link->messages_sent;
}

bool FrameSender::SendCall(raft::NodeId to, uint32_t partition, const CallHeader& header,
                           const PartitionCall& call, const std::optional<CallOrigin>& origin) {
  const uint32_t protocol = state_.topology->protocol_version;
  return SendRequest(to, identity_.HeaderFor(PeerFrame::kCall, partition), [&](std::string& out) {
    Encode(protocol <= kProtocolOf040 ? HeaderFor040(header, call) : header, out);
    Encode(call, origin, protocol, out);
  });
}

void FrameSender::SendCallReply(raft::NodeId to, uint32_t partition, const CallHeader& header,
                                PeerFrame kind, std::string_view reply) {
  const bool is_of_write = kind == PeerFrame::kWriteReply;
  SendResponse(to, identity_.HeaderFor(kind, partition), is_of_write, [&](std::string& out) {
    Encode(header, out);
    if (reply.size() <= kForwardedReplyBytesMax) {
      out += reply;
    } else if (kind == PeerFrame::kCallReply) {
      resp::Writer(out, 2).Error(kTooLargeToReturnError);
    }
  });
}

// It follows the client's calls on their link, so that a refusal can return them all.
void FrameSender::SendCallRoom(raft::NodeId to, uint32_t partition, const CallHeader& header,
                               const RoomAnswer& answer) {
  PeerLink* const link = links_.OrderedLinkTo(to);
  if (!IsWritable(link)) return;  // The leader asks again.
  QueueBulk(*link, identity_.HeaderFor(PeerFrame::kCallRoom, partition), [&](std::string& out) {
    Encode(header, out);
    base::PutFields(answer, out);
  });
}

bool FrameSender::SendBatch(raft::NodeId to, BatchPart part, std::string_view bytes) {
  const auto encode = [bytes](std::string& out) { out += bytes; };
  if (part == BatchPart::kCommands)
    return SendRequest(to, identity_.HeaderFor(PeerFrame::kBatch), encode);
  SendResponse(to, identity_.HeaderFor(PeerFrame::kBatchResults), part == BatchPart::kWriteResults,
               encode);
  return true;
}

// The reader's window bounds what is queued.
void FrameSender::SendDownload(raft::NodeId to, std::string_view message) {
  PeerLink* const link = links_.OrderedLinkTo(to);
  if (!IsWritable(link)) return;
  QueueBulk(*link, identity_.HeaderFor(PeerFrame::kDownload),
            [message](std::string& out) { out += message; });
  link->carries_ordered = true;
}

// Small requests are bulk frames too, so that all arrive in order.
bool FrameSender::SendRequest(raft::NodeId to, const raft::FrameHeader& header, Encoder encode) {
  PeerLink* const link = links_.OrderedLinkTo(to);
  if (!TakesBulk(link) || !MayQueueMore(state_, link->queued_bytes()) || !health_.Admit(to))
    return false;
  QueueBulk(*link, header, encode);
  link->carries_ordered = true;
  return true;
}

void FrameSender::SendResponse(raft::NodeId to, const raft::FrameHeader& header, bool is_of_write,
                               Encoder encode) {
  PeerLink* const link = links_.LinkTo(to);
  // The replies of writes are bounded by their ReplyRoom, or by the limits of a batch.
  if (is_of_write ? IsWritable(link) : TakesBulk(link)) return QueueBulk(*link, header, encode);
  if (!MayQueueMore(state_, unsent_.bytes())) return;
  std::string payload;
  encode(payload);
  unsent_.Keep(to, header, std::move(payload), state_.time.slow_ms());
}

void FrameSender::SendCallEnd(raft::NodeId to, uint32_t partition, const CallHeader& header,
                              KeyWait::End end) {
  PeerLink* const link = links_.OrderedLinkTo(to);
  if (!IsWritable(link)) return;  // A call ends when its link breaks.
  QueueBulk(*link, identity_.HeaderFor(PeerFrame::kCallEnd, partition), [&](std::string& out) {
    Encode(header, out);
    out.push_back(static_cast<char>(end));
  });
}

void FrameSender::RetryUnsent() {
  const auto send = [this](raft::NodeId to, const raft::FrameHeader& header,
                           const std::string& payload) {
    PeerLink* const link = links_.OrderedLinkTo(to);
    if (!TakesBulk(link)) return false;
    QueueBulk(*link, header, [&](std::string& out) { out += payload; });
    return true;
  };
  unsent_.SendAll(send, state_.time.slow_ms());
}

}  // namespace server
