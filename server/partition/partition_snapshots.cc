// PartitionHost: checkpoints that travel, to followers that are too far behind and from the leader.
#include <algorithm>

#include "server/partition/partition_host.h"
#include "server/partition/replica_id.h"

namespace server {

// Without files, what follows a checkpoint is only in memory, and no longer than there is room.
bool PartitionHost::GoesOnFromCheckpoint() const {
  const raft::Position newest = checkpointer_->newest();
  return newest.index != 0 && partition_.replica().core().log().TermAt(newest.index) == newest.term;
}

// A replica on a node that had none: nobody waits for it as for one that is to be restored.
bool PartitionHost::IsMove(raft::NodeId follower) const {
  const raft::Configuration& members = partition_.replica().core().configuration();
  if (members.IsVoter(follower)) return false;
  return std::none_of(members.voters.begin(), members.voters.end(),
                      [&](raft::NodeId voter) { return NodeOf(voter) == NodeOf(follower); });
}

void PartitionHost::OnSnapshotNeeded(Partition&, raft::NodeId follower) {
  // One at a time: the core asks again for the others.
  if (sender_ && sender_->term() != partition_.replica().core().term()) sender_.reset();
  if (sender_ || environment_.store == nullptr) {
    return partition_.replica().SnapshotSent(follower, false);
  }
  if (no_log_ != nullptr && !GoesOnFromCheckpoint()) {
    checkpoint_wanted_ = true;
    return partition_.replica().SnapshotSent(follower, false);
  }
  if (!environment_.owner.AdmitBulk(follower)) {
    return partition_.replica().SnapshotSent(follower, false);
  }
  environment_.owner.Report(*this, false, "sends a snapshot to=" + std::to_string(follower));
  HoldLogFor(follower);
  SnapshotSender::Pace pace;
  if (IsMove(follower)) {
    pace = [this](size_t bytes) { return environment_.owner.TakeMoveBytes(bytes); };
  }
  sender_ = std::make_unique<SnapshotSender>(
      SnapshotSender::Options{.partition = id(),
                              .follower = follower,
                              .term = partition_.replica().core().term(),
                              .transfer = ++transfers_,
                              .chunk_bytes = options_.snapshot_chunk_bytes},
      *environment_.store, environment_.executor,
      [this](raft::NodeId to, raft::SnapshotChunk chunk) {
        environment_.transport.Send(to, std::move(chunk));
        environment_.owner.OnActive(*this);
      },
      std::move(pace),
      [this, follower](bool ok) {
        environment_.owner.OnBulkEnded(follower, ok);
        partition_.replica().SnapshotSent(follower, ok);
        environment_.owner.OnActive(*this);
        // Not from within its own call. By then another may have taken its place.
        environment_.executor.Run([] {},
                                  [this, ended = sender_.get(), alive = alive_] {
                                    if (*alive && sender_.get() == ended) sender_.reset();
                                  });
      });
}

void PartitionHost::OnSnapshotChunk(Partition&, raft::NodeId from,
                                    const raft::SnapshotChunk& chunk) {
  if (environment_.store == nullptr) return;
  const auto reply = [this, from, term = chunk.term, transfer = chunk.transfer](uint64_t sequence,
                                                                                bool accepted) {
    environment_.transport.Send(
        from, raft::SnapshotReply{
                  .term = term, .transfer = transfer, .sequence = sequence, .accepted = accepted});
    environment_.owner.OnActive(*this);
  };
  if (receiver_ && receiver_->Continues(chunk)) return receiver_->OnChunk(chunk);
  // The one that is being loaded, again: refused, it would be sent once more at once.
  if (loading_snapshot_ != 0 && chunk.info.last.index == loading_snapshot_) return;
  if (chunk.sequence != 0 || (receiver_ && receiver_->Replaces(chunk))) return reply(0, false);
  // A snapshot must not roll state back. That includes the snapshot being loaded, which is already
  // on disk.
  if (chunk.info.last.index <= std::max(partition_.commit(), loading_snapshot_)) {
    return reply(0, false);
  }
  environment_.owner.Report(*this, false,
                            "receives a snapshot index=" + std::to_string(chunk.info.last.index));
  checkpointer_->Abort();
  // From here on what is on disk may be the snapshot, which keys changed since our own last
  // checkpoint do not complete.
  checkpointer_->set_full_next(true);
  receiver_ = std::make_unique<SnapshotReceiver>(
      id(), *environment_.store, environment_.executor, chunk, reply,
      [this](const raft::SnapshotInfo& info) { InstallReceived(info); });
  receiver_->OnChunk(chunk);
}

void PartitionHost::InstallReceived(const raft::SnapshotInfo& info) {
  loading_snapshot_ = info.last.index;
  LoadCheckpoint([this, info](const std::shared_ptr<LoadedCheckpoint>& loaded) {
    if (loading_snapshot_ == info.last.index) loading_snapshot_ = 0;
    // Another transfer may have begun meanwhile: it is not this one's to end.
    if (receiver_ && receiver_->last() == info.last) receiver_.reset();
    if (!loaded->error.empty() || !loaded->keyspace) {
      return Lose("cannot load a received snapshot: " + loaded->error);
    }
    // The log may have caught up while the snapshot was on its way.
    if (partition_.replica().WantsSnapshot(loaded->snapshot)) {
      Install(std::move(loaded->keyspace), loaded->snapshot);
    } else {
      checkpointer_->set_newest(loaded->snapshot.last);
    }
    environment_.owner.OnActive(*this);
  });
}

// The rest of it never came, and what it stands for came by itself: without this no checkpoint
// would be taken here any more.
void PartitionHost::DropLateReceiver() {
  if (!receiver_ || loading_snapshot_ != 0) return;
  if (receiver_->failed() || receiver_->last().index <= partition_.commit()) receiver_.reset();
}

void PartitionHost::Install(std::unique_ptr<storage::Keyspace> keyspace,
                            const raft::SnapshotInfo& info) {
  if (checkpointer_) {
    checkpointer_->Abort();
    checkpointer_->set_newest(info.last);
    checkpointer_->set_full_next(receiver_ != nullptr);
  }
  partition_.InstallSnapshot(std::move(keyspace), info);
}

}  // namespace server
