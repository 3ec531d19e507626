// Peers: clients' commands that are run by the leader on another node, and their replies.
#include "server/cluster/peer_frame.h"
#include "server/partition/forwarder.h"
#include "server/partition/partition_call.h"
#include "server/peer/peers.h"

namespace server {
namespace {

constexpr size_t kReplyBytesMax = kPeerPayloadBytesMax - 1024;  // A call's header takes less.
constexpr std::string_view kReplyTooLarge =
    "-ERR The command ran, but its reply is too large for cluster-forward: ask the node that leads "
    "the key\r\n";

}  // namespace

bool Peers::SendCall(raft::NodeId to, uint32_t partition, const CallHeader& header,
                     const PartitionCall& call, const std::optional<CallOrigin>& origin) {
  PeerLink* link = OrderedLinkTo(to);
  SendQueue* queue = link != nullptr ? link->Queue() : nullptr;
  constexpr uint32_t kKnowsCalls = 1;  // The release before would drop it without a word.
  if (queue == nullptr || link->features() < kKnowsCalls || !Admit(to)) return false;
  // Bulk, whatever its size: calls arrive in the order in which they were sent.
  std::string& out = queue->BeginBulk({.kind = static_cast<uint8_t>(PeerFrame::kCall),
                                       .partition = partition,
                                       .incarnation = incarnation_});
  Encode(header, out);
  Encode(call, origin, out);
  queue->EndBulk();
  link->carries_ordered = true;
  ++link->messages_sent;
  return true;
}

size_t Peers::QueuedBytes(raft::NodeId to) const {
  const PeerLink* link = LinkTo(to);
  return link != nullptr ? link->queued_bytes() : 0;
}

void Peers::SendCallReply(raft::NodeId to, uint32_t partition, const CallHeader& header,
                          std::string_view reply) {
  PeerLink* link = LinkTo(to);
  SendQueue* queue = link != nullptr ? link->Queue() : nullptr;
  if (reply.size() > kReplyBytesMax) reply = kReplyTooLarge;
  const raft::FrameHeader frame{.kind = static_cast<uint8_t>(PeerFrame::kCallReply),
                                .partition = partition,
                                .incarnation = incarnation_};
  if (queue == nullptr) {
    std::string payload;
    Encode(header, payload);
    return KeepUnsent(to, frame, payload += reply);
  }
  std::string& out = queue->BeginBulk(frame);
  Encode(header, out);
  out += reply;
  queue->EndBulk();
  ++link->messages_sent;
}

void Peers::SendCallEnd(raft::NodeId to, uint32_t partition, const CallHeader& header,
                        KeyWait::End end) {
  PeerLink* link = OrderedLinkTo(to);
  SendQueue* queue = link != nullptr ? link->Queue() : nullptr;
  if (queue == nullptr) return;  // The call is over with its link.
  std::string& out = queue->BeginBulk({.kind = static_cast<uint8_t>(PeerFrame::kCallEnd),
                                       .partition = partition,
                                       .incarnation = incarnation_});
  Encode(header, out);
  out.push_back(static_cast<char>(end));
  queue->EndBulk();
  ++link->messages_sent;
}

}  // namespace server
