// Encodes messages as frames and queues each on the right outgoing link. Peers documents the
// functions that it forwards here.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "raft/replica.h"
#include "server/cluster/forwarding/forwarder.h"
#include "server/cluster/peer/outgoing_links.h"
#include "server/cluster/peer/unsent_frames.h"
#include "server/partition/execution/command_batch.h"
#include "server/partition/execution/partition_call.h"

namespace server {

class FrameSender {
 public:
  FrameSender(const PeerEnvironment& env, const LocalIdentity& identity, OutgoingLinks& links,
              PeerHealth& health);
  ~FrameSender();

  raft::Transport& TransportFor(uint32_t partition, raft::NodeId self);
  void Send(raft::NodeId to, PeerFrame kind, std::string_view payload);
  void SendDigest(uint32_t partition, raft::NodeId from, raft::NodeId to, std::string_view report);
  bool SendCall(raft::NodeId to, uint32_t partition, const CallHeader& header,
                const PartitionCall& call, const std::optional<CallOrigin>& origin);
  void SendCallReply(raft::NodeId to, uint32_t partition, const CallHeader& header, PeerFrame kind,
                     std::string_view reply);
  void SendCallRoom(raft::NodeId to, uint32_t partition, const CallHeader& header,
                    const RoomAnswer& answer);
  void SendCallEnd(raft::NodeId to, uint32_t partition, const CallHeader& header, KeyWait::End end);
  bool SendBatch(raft::NodeId to, BatchPart part, std::string_view bytes);
  void SendDownload(raft::NodeId to, std::string_view message);

  bool has_unsent() const { return !unsent_.empty(); }
  void RetryUnsent();

 private:
  class PartitionTransport;
  using Encoder = base::FunctionRef<void(std::string& out)>;  // It appends the payload.

  bool SendRequest(raft::NodeId to, const raft::FrameHeader& header, Encoder encode);
  void SendResponse(raft::NodeId to, const raft::FrameHeader& header, bool is_of_write,
                    Encoder encode);
  void SendRaft(uint32_t partition, raft::NodeId from, raft::NodeId to, raft::Message message);
  void SetKeepAlives(uint32_t partition, raft::NodeId from,
                     std::span<const raft::Core::Envelope> messages);
  raft::FrameHeader ReplicaHeader(PeerFrame kind, uint32_t partition, raft::NodeId from,
                                  raft::NodeId to) const;

  const ShardState& state_;
  StandIn* const stand_in_;
  const LocalIdentity& identity_;
  OutgoingLinks& links_;
  PeerHealth& health_;
  UnsentFrames unsent_;
  std::map<uint32_t, std::unique_ptr<PartitionTransport>> transports_;
};

}  // namespace server
