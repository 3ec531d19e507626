// Sends the newest checkpoint to a follower that has fallen too far behind. The sender streams a
// consistent view; the receiver writes its own files and ingests them atomically
// (docs/internals/replication.md). Both run on the partition's thread and leave I/O to the
// executor. snapshot_rows.h describes a chunk's contents.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "raft/core/message.h"
#include "server/partition/replica/executor.h"
#include "server/partition/replica/snapshot_rows.h"
#include "storage/checkpoint/checkpoint_store.h"

namespace server {

class PartitionState;

// One transfer to one follower.
class SnapshotSender {
 public:
  struct Options {
    storage::PartitionId partition;
    raft::NodeId follower;
    raft::Term term;
    uint64_t transfer = 0;             // Greater than that of every earlier one in this term.
    uint64_t idle_timeout_ms = 10000;  // The transfer fails after this time without a reply.
    size_t chunk_bytes = 256 << 10;    // Approximate.
    bool expands = false;              // Release 0.4.0 knows no compressed rows.
  };
  using Send = std::function<void(raft::NodeId to, raft::SnapshotChunk chunk)>;
  using Pace = std::function<bool(size_t bytes)>;  // Whether the bytes may be sent now.
  using Ended = std::function<void(bool ok)>;  // Called once, never from within the constructor.

  // An empty `pace` means no rate limit.
  SnapshotSender(const Options& options, storage::CheckpointStore& store, Executor& executor,
                 Send send, Pace pace, Ended ended);
  ~SnapshotSender();

  raft::NodeId follower() const { return options_.follower; }
  raft::Term term() const { return options_.term; }
  bool ended() const { return ended_called_; }
  const std::optional<storage::Error>& read_error() const { return read_error_; }
  void OnReply(const raft::SnapshotReply& reply);
  void Tick(uint64_t monotonic_ms);
  void OnLinkBroken();  // Fails the transfer, because chunks in flight are lost.

 private:
  struct Reading;
  void ReadOn();
  void OnRead();
  void SendRead();
  void End(bool ok);

  const Options options_;
  storage::CheckpointStore& store_;
  Executor& executor_;
  Send send_;
  Pace pace_;
  Ended ended_;
  std::shared_ptr<Reading> reading_;
  std::optional<storage::Error> read_error_;
  bool read_under_way_ = false;
  bool paced_ = false;  // A chunk waits for the rate limit.
  uint64_t next_sequence_ = 0;
  uint64_t acknowledged_ = 0;  // Counts acknowledged chunks.
  bool all_sent_ = false;
  bool ended_called_ = false;
  uint64_t now_ms_ = 0;
  uint64_t last_progress_ms_ = 0;
};

// One transfer from the leader.
class SnapshotReceiver {
 public:
  using Reply = std::function<void(uint64_t sequence, bool accepted)>;
  using Ingested = std::function<void(const raft::SnapshotInfo& info)>;

  SnapshotReceiver(PartitionState& state, storage::CheckpointStore& store, Executor& executor,
                   const raft::SnapshotChunk& first, Reply reply, Ingested ingested,
                   bool places_values = false);
  ~SnapshotReceiver();

  // Whether the chunk belongs to this transfer, or to an older one that this one replaced.
  bool Continues(const raft::SnapshotChunk& chunk) const;
  bool Replaces(const raft::SnapshotChunk& chunk) const;
  void OnChunk(const raft::SnapshotChunk& chunk);
  void Tick(uint64_t monotonic_ms);
  bool failed() const;
  bool awaits_chunk() const { return written_ == next_sequence_; }
  raft::Term term() const { return term_; }
  raft::Position last() const { return info_.last; }

 private:
  struct Writing;

  PartitionState& state_;
  Executor& executor_;
  const raft::Term term_;
  const uint64_t transfer_;
  const raft::SnapshotInfo info_;
  Reply reply_;
  Ingested ingested_;
  std::shared_ptr<Writing> writing_;
  SnapshotRowJoiner seen_rows_;  // For OwnCopies.
  uint64_t next_sequence_ = 0;
  uint64_t written_ = 0;  // Counts written chunks.
  uint64_t reminded_ms_ = 0;
  int reminders_ = 0;  // Since the last chunk was written.
};

}  // namespace server
