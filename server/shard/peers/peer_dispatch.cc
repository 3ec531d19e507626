#include "server/shard/peers/peer_dispatch.h"

#include <utility>

#include "base/little_endian.h"
#include "server/shard/peers/node_relay.h"
#include "server/shard/replicas/leadership.h"
#include "server/shard/shard.h"

namespace server {
namespace {

// Null if the message is meant for an earlier or later incarnation of the replica.
PartitionHost* ReceiverOf(Shard& shard, const Envelope& envelope) {
  PartitionHost* host = shard.hosts().Find(envelope.partition);
  const bool matches = host != nullptr && GenerationOf(ReplicaIdOf(*host)) == envelope.to;
  return matches ? host : nullptr;
}

void AbandonCallsOn(Shard& shard, raft::NodeId node) {
  shard.call_sender().ForgetScriptsOf(node);
  shard.call_sender().forwarder().OnLinkBroken(node);
  shard.peer_calls().OnLinkBroken(node);
  shard.coordinator().batcher().Abandon(node);
  shard.download_exchange().downloads().Abandon(node);
}

// Copies the payload only if it has to cross threads.
template <typename Handler>
void HandleOn(Shard& from, size_t index, std::string_view payload, const Handler& handle) {
  if (index == from.index()) return handle(from, payload);
  from.group().On(index, [handle, own = std::string(payload)](Shard& to) { handle(to, own); });
}

void OnReplicaFrame(Shard& shard, raft::NodeId from, PeerFrame kind, std::string_view payload) {
  base::Reader in(payload);
  const auto partition = in.Take<uint32_t>();
  if (!in.ok() || partition >= discovery::kSlots) return;
  HandleOn(shard, shard.group().IndexOf(partition), in.TakeBytes(in.rest()),
           [from, kind, partition](Shard& owner, std::string_view message) {
             PartitionHost* host = owner.hosts().FindStarted(partition);
             if (host == nullptr) return;
             if (kind == PeerFrame::kKeys) return host->OnKeysMessage(from, message);
             host->tier().OnMessage(from, message);
           });
}

}  // namespace

void PeerDispatch::OnBytesReceived(size_t size) {
  shard_.stats().peer_input_bytes.Add(size);
  shard_.loop().UpdateTime();
}

void PeerDispatch::OnBytesSent(size_t size) { shard_.stats().peer_output_bytes.Add(size); }

void PeerDispatch::OnLeasesChanged() { shard_.replicas().ApplySettings(); }

void PeerDispatch::OnGreeted(const std::string& name, uint64_t election_timeout_ms) {
  shard_.group().OnAll([name, election_timeout_ms](Shard& shard) {
    shard.peers().HearElectionTimeout(name, election_timeout_ms);
    shard.peers().DialBack(name);
    // No link breaks at a restart if a spare one has replaced it.
    shard.call_sender().ForgetScriptsOf(*NodeIdOf(name));
  });
}

// Replies may have been lost. With receipts, finding out which costs the clients nothing.
void PeerDispatch::OnInboundClosed(raft::NodeId node) {
  if (!shard_.settings().one_redis() || shard_.state().partitions() != 1) return;
  for (const auto& each : shard_.group()) {
    each->Post([&shard = *each, node] {
      shard.coordinator().batcher().Abandon(node);  // Only reads travel so.
      if (shard.hosts().FindStarted(0) != nullptr) AbandonCallsOn(shard, node);
    });
  }
}

void PeerDispatch::OnLinkBroken(raft::NodeId node) {
  for (const auto& host : shard_.hosts().all()) host->OnLinkBroken(node);
  AbandonCalls(node);
  shard_.call_sender().OnLinkBroken(node);
}

void PeerDispatch::OnBacklogMoves(raft::NodeId node) {
  for (const auto& host : shard_.hosts().all()) {
    if (!host->partition().started()) continue;
    raft::Replica& replica = host->replica();
    for (const raft::Progress& follower : replica.core().followers()) {
      if (NodeOf(follower.id) == node) replica.ClearStall(follower.id);
    }
  }
}

void PeerDispatch::OnRefused(raft::NodeId node) { SuspectLeader(shard_.hosts(), node); }

void PeerDispatch::AbandonCalls(raft::NodeId node) { AbandonCallsOn(shard_, node); }

bool PeerDispatch::AwaitsAnswers(raft::NodeId node) const {
  return shard_.call_sender().forwarder().Awaits(node) ||
         shard_.coordinator().batcher().Awaits(node) ||
         shard_.download_exchange().downloads().Awaits(node);
}

void PeerDispatch::OnRaftMessage(const Envelope& envelope, raft::Message message) {
  if (PartitionHost* host = ReceiverOf(shard_, envelope))
    return host->OnMessage(envelope.from, message);
  const uint32_t index = shard_.group().IndexOf(envelope.partition);
  if (index == shard_.index()) return;
  shard_.group().On(index, [envelope, message = std::move(message)](Shard& owner) {
    owner.loop().UpdateTime();
    if (PartitionHost* host = ReceiverOf(owner, envelope)) host->OnMessage(envelope.from, message);
  });
}

void PeerDispatch::OnDigest(const Envelope& envelope, std::string_view report) {
  HandleOn(shard_, shard_.group().IndexOf(envelope.partition), report,
           [envelope](Shard& owner, std::string_view bytes) {
             if (PartitionHost* host = ReceiverOf(owner, envelope))
               host->verifier().OnReport(envelope.from, bytes);
           });
}

void PeerDispatch::OnClientFrame(raft::NodeId from, PeerFrame kind, uint32_t partition,
                                 std::string_view payload) {
  ShardGroup& group = shard_.group();
  // A partition that is new or retired gets its calls too, so that the sender has an answer.
  const bool exists = partition < discovery::kSlots || partition == kControlGroup;
  if (kind == PeerFrame::kPublish) {
    shard_.channels().OnFrame(from, payload);
  } else if (kind == PeerFrame::kCounts) {
    shard_.counts().OnFrame(payload);
  } else if (kind == PeerFrame::kDownload) {
    shard_.download_exchange().OnFrame(from, payload);
  } else if (kind == PeerFrame::kLogSync) {
    shard_.sync_requests().OnFrame(from, payload);
  } else if (kind == PeerFrame::kAccessHints) {
    AccessHints::OnFrame(shard_, payload);
  } else if (kind == PeerFrame::kTier || kind == PeerFrame::kKeys) {
    OnReplicaFrame(shard_, from, kind, payload);
  } else if (kind == PeerFrame::kExport) {
    HandleOn(shard_, 0, payload, [from](Shard& home, std::string_view bytes) {
      if (const auto& inbox = home.group().export_inbox()) inbox(from, bytes);
    });
  } else if (kind == PeerFrame::kRelay) {
    group.relay()->OnFrame(from, payload);
  } else if (kind == PeerFrame::kBatch || kind == PeerFrame::kBatchResults) {
    shard_.exchange().OnFrame(
        from, kind == PeerFrame::kBatch ? BatchPart::kCommands : BatchPart::kResults, payload);
  } else if (kind == PeerFrame::kCall && exists) {
    HandleOn(shard_, group.IndexOf(partition), payload,
             [from, partition](Shard& owner, std::string_view bytes) {
               owner.peer_calls().OnCall(from, partition, bytes);
             });
  } else if (kind == PeerFrame::kCallEnd && exists) {
    HandleOn(shard_, group.IndexOf(partition), payload,
             [](Shard& owner, std::string_view bytes) { owner.peer_calls().OnCallEnd(bytes); });
  } else if (kind == PeerFrame::kCallRoom && exists) {
    HandleOn(shard_, group.IndexOf(partition), payload,
             [partition](Shard& owner, std::string_view bytes) {
               owner.peer_calls().OnCallRoom(partition, bytes);
             });
  }
}

void PeerDispatch::OnCallReply(raft::NodeId from, uint32_t partition, const CallHeader& header,
                               PeerFrame kind, std::string reply) {
  if (header.shard >= shard_.group().size()) return;
  auto deliver = [from, partition, header, kind, reply = std::move(reply)](Shard& caller) mutable {
    caller.call_sender().OnReply(from, partition, header, kind, std::move(reply));
  };
  if (header.shard == shard_.index()) return deliver(shard_);
  shard_.group().On(header.shard, std::move(deliver));
}

}  // namespace server
