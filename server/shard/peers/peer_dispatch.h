// Passes the events and messages of a shard's peer links to the services that handle them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "server/cluster/peer/peer_events.h"

namespace server {

class Shard;

class PeerDispatch final : public LinkEvents, public PeerInbox {
 public:
  explicit PeerDispatch(Shard& shard) : shard_(shard) {}

  void OnBytesReceived(size_t size) override;
  void OnBytesSent(size_t size) override;
  void OnLeasesChanged() override;
  void OnGreeted(const std::string& name, uint64_t election_timeout_ms) override;
  void OnInboundClosed(raft::NodeId node) override;
  void OnLinkBroken(raft::NodeId node) override;
  void OnBacklogMoves(raft::NodeId node) override;
  void OnRefused(raft::NodeId node) override;
  void AbandonCalls(raft::NodeId node) override;
  bool AwaitsAnswers(raft::NodeId node) const override;

  void OnRaftMessage(const Envelope& envelope, raft::Message message) override;
  void OnDigest(const Envelope& envelope, std::string_view report) override;
  void OnClientFrame(raft::NodeId from, PeerFrame kind, uint32_t partition,
                     std::string_view payload) override;
  void OnCallReply(raft::NodeId from, uint32_t partition, const CallHeader& header, PeerFrame kind,
                   std::string reply) override;

 private:
  Shard& shard_;
};

}  // namespace server
