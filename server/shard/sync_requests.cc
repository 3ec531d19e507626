#include "server/shard/sync_requests.h"

#include <string>
#include <utility>

#include "base/little_endian.h"
#include "base/system_random.h"
#include "server/shard/shard.h"

namespace server {
namespace {

// The payload of PeerFrame::kLogSync, little-endian. The answer repeats the request.
struct [[gnu::packed]] SyncFrame {
  uint8_t is_answer;
  uint32_t shard;  // The one that asks.
  uint64_t id;
  uint32_t partition;
  raft::Index index;
};

void SendSyncFrame(Shard& shard, raft::NodeId to, const SyncFrame& frame) {
  std::string payload;
  base::PutInteger(frame, payload);
  shard.peers().Send(to, PeerFrame::kLogSync, payload);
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
    if (!HasCommittedEntry(owner, partition, index)) return;
    owner.log().writer().SyncNow([&owner, done] {
      if (!owner.log().failed() && !owner.log().writer().failed()) done(owner);
    });
  });
}

}  // namespace

void SyncRequests::Ask(raft::NodeId node, uint32_t partition, raft::Index index,
                       std::function<void()> done) {
  constexpr int64_t kTimeoutMs = 2000;
  const Topology& topology = *shard_.state().topology;
  if (node == topology.self) {
    return SyncEntry(shard_.group(), partition, index, [home = shard_.index(), done](Shard& owner) {
      owner.group().On(home, [done](Shard&) { done(); });
    });
  }
  const ClusterNode* peer = topology.Find(node);
  if (peer == nullptr || !peer->connected) return;
  // An answer to an earlier process must match no request.
  const uint64_t id = last_id_ = last_id_ == 0 ? base::RandomBits() : last_id_ + 1;
  unanswered_[id] = std::move(done);
  shard_.loop().After(kTimeoutMs, [this, id] { unanswered_.erase(id); });
  SendSyncFrame(shard_, node, {0, shard_.index(), id, partition, index});
}

void SyncRequests::OnFrame(raft::NodeId from, std::string_view payload) {
  base::Reader in(payload);
  auto frame = in.Take<SyncFrame>();
  if (!in.AtEnd() || frame.partition >= shard_.state().partition_map.groups()) return;
  if (frame.is_answer == 0) {
    frame.is_answer = 1;
    return SyncEntry(shard_.group(), frame.partition, frame.index,
                     [from, frame](Shard& owner) { SendSyncFrame(owner, from, frame); });
  }
  if (frame.shard >= shard_.group().size()) return;
  shard_.group().On(frame.shard, [id = uint64_t{frame.id}](Shard& asker) {
    if (const auto entry = asker.sync_requests().unanswered_.extract(id)) entry.mapped()();
  });
}

}  // namespace server
