#include "server/shard/replicas/sync_requests.h"

#include <utility>

#include "base/field_codec.h"
#include "base/system_random.h"
#include "server/shard/shard.h"

namespace server {
namespace {

void SendSyncFrame(Shard& shard, raft::NodeId to, const SyncFrame& frame) {
  shard.peers().Send(to, PeerFrame::kLogSync, base::EncodeFields(frame));
}

// Entries reach the log at the end of the iteration. Until then it may hold those of an earlier
// term in their place.
bool HasCommittedEntry(Shard& shard, uint32_t partition, raft::Index index) {
  const PartitionHost* host = shard.hosts().FindStarted(partition);
  const storage::SharedLog* log = shard.log().get();
  if (host == nullptr || !host->logged() || log == nullptr) return false;
  const raft::Position last = log->Last(partition);
  return host->core().commit() >= index && last.index >= index &&
         last.term == host->core().last().term;
}

// `done` runs on the partition's shard, or never.
void SyncEntry(ShardGroup& group, uint32_t partition, raft::Index index,
               const std::function<void(Shard&)>& done) {
  group.On(group.IndexOf(partition), [partition, index, done](Shard& owner) {
    if (PartitionHost* host = owner.hosts().FindStarted(partition);
        host && host->state().IsLeader()) {
      host->replica().HurrySpares();
      owner.hosts().Activate(*host);
    }
    if (!HasCommittedEntry(owner, partition, index)) return;
    owner.log().writer().SyncNow([&owner, done] {
      if (!owner.log().failed() && !owner.log().writer().failed()) done(owner);
    });
  });
}

}  // namespace

SyncRequests::SyncRequests(Shard& shard)
    : shard_(shard),
      asker_(shard.loop(), shard.state().time, base::RandomBits(), {.timeout_ms = 2000}) {}

void SyncRequests::Ask(raft::NodeId node, uint32_t partition, raft::Index index,
                       std::function<void()> done) {
  const Topology& topology = *shard_.state().topology;
  if (node == topology.self) {
    return SyncEntry(shard_.group(), partition, index, [home = shard_.index(), done](Shard& owner) {
      owner.group().On(home, [done](Shard&) { done(); });
    });
  }
  const ClusterNode* peer = topology.Find(node);
  if (peer == nullptr || !peer->connected) return;
  const auto send = [this, partition, index](const AskAttempt& to) {
    SendSyncFrame(shard_, to.node, {false, shard_.index(), to.id, partition, index});
    return true;
  };
  auto finish = [done = std::move(done)](const Asker<>::Replies& replies) {
    if (!replies.empty()) done();
  };
  asker_.Ask({.nodes = {node}, .send = send, .done = std::move(finish)});
}

void SyncRequests::OnFrame(raft::NodeId from, std::string_view payload) {
  std::optional<SyncFrame> frame = base::DecodeKnownFields<SyncFrame>(payload);
  if (!frame || frame->partition >= shard_.state().partition_map.groups()) return;
  if (!std::exchange(frame->is_answer, true)) {
    return SyncEntry(shard_.group(), frame->partition, frame->index,
                     [from, answer = *frame](Shard& owner) { SendSyncFrame(owner, from, answer); });
  }
  if (frame->shard >= shard_.group().size()) return;
  shard_.group().On(frame->shard, [from, id = frame->id](Shard& origin) {
    origin.sync_requests().asker_.OnReply(from, id);
  });
}

}  // namespace server
