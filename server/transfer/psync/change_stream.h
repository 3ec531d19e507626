// One replication id's stream: the committed entries of the partitions that own a fixed set of
// slots, merged as they reach the home shard, and the published messages.
//
// Redis addresses the stream by byte offsets, and those count keep-alives and messages that no log
// has. Each node therefore numbers its own stream. With a StreamJournal, another node can continue
// it.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/lifetime.h"
#include "base/system_random.h"
#include "server/call/family.h"
#include "server/shard/shard.h"
#include "server/transfer/psync/message_feed.h"
#include "server/transfer/psync/remote_feeds.h"
#include "server/transfer/psync/stream_id.h"
#include "server/transfer/psync/stream_journal.h"
#include "server/transfer/redis/entry_merger.h"
#include "server/transfer/redis/master_position.h"
#include "server/transfer/redis/stream_cut.h"

namespace server {

class ChangeStream final : private RetainedLogs {
 public:
  struct Events {
    std::function<void()> on_changed;  // It has grown or broken. This must not destroy it.
    std::function<int64_t(int64_t offset)> count_acknowledged;
  };

  // It continues at most one other stream.
  struct Origin {
    std::optional<MasterPosition> master = {};  // After a promotion: the end of the old master's.
    std::optional<StreamRecord> record = {};    // That of another node, from FindContinuable.
  };

  ChangeStream(Shard& home, ExportCalls& calls, discovery::SlotSet slots, Origin origin,
               Events events);
  ~ChangeStream() override;

  // The record of a stream that this node can rebuild from its log, from `offset` on.
  static std::optional<StreamRecord> FindContinuable(Shard& home, std::string_view id,
                                                     int64_t offset);
  // Whether `id` names a stream that this one continues, and of which it may get more.
  bool MayCatchUpWith(std::string_view id) const;

  // With a journal, it changes with the term. The older ones stay valid on this node.
  std::string id() const { return StreamId{name_, term_}.ToString(); }
  bool HasHadId(std::string_view id) const { return StreamId::Parse(id).name == name_; }
  const std::optional<MasterPosition>& previous() const { return previous_; }
  const discovery::SlotSet& slots() const { return slots_; }
  std::vector<uint32_t> Partitions() const;  // Those that own them in this node's map.
  Backlog& backlog() { return backlog_; }
  // The reason why the stream cannot continue, or empty.
  std::string_view broken() const { return broken_; }

  void AddCommand(std::initializer_list<std::string_view> args);
  // Call it after each change, while there are replicas. All have the stream up to `acknowledged`.
  void KeepJournal(int64_t acknowledged);

  void AddFunctions();  // Call it when the node's functions have changed.
  // Call it when the node's definitions have changed.
  void AddIndexChanges();
  // Defines all search indexes again, which changes nothing on a replica that has them.
  void RepeatIndexes();

  // Call it when the topology has changed. It starts to read the logs of new partitions.
  void FollowPartitions();
  // Call it every second. The stream breaks if more than `waiting_bytes_max` are held up.
  void OnSecond(int64_t waiting_bytes_max);

  // A replica that keeps its id would count this stream's bytes as those of the previous one.
  bool CanResume(std::string_view id, int64_t offset, bool adopts_id);
  // Whether a single server's keyspace equals the end of the stream.
  bool IsComplete();

  // Leaders borrow arguments until they hear of a new stream, which skips such entries. It takes
  // readers once none has come for a while. A cut is valid only if none is skipped after its start.
  bool TakesReaders() const { return quiet_steps_left_ == 0; }
  uint64_t skipped_entries() const { return skipped_entries_; }
  void OnReaderJoined() { skips_until_ms_ = 0; }  // From now on, such an entry breaks the stream.

  bool HasStarted() const;  // It reads the logs of all its partitions.
  bool HasReached(const PartitionIndexes& indexes) const;
  // For a full synchronisation: call BeginCut before the checkpoints begin.
  void BeginCut() { cut_.emplace(backlog_.end()); }
  std::optional<StreamCut> FinishCut(const PartitionIndexes& checkpoints,
                                     const discovery::PartitionMap& map);
  void CancelCut() { cut_.reset(); }

 private:
  class Sink;
  // The stream up to `offset` holds the log up to `index`.
  struct Probe {
    raft::Index index;
    int64_t offset;
  };

  void StartJournal(Shard& home, const std::optional<StreamRecord>& record);
  void AddText(std::string_view commands, std::string_view lack_of_memory);
  void AddNote(const EntryMerger::Merged& merged);
  void Continue(const EntryMerger::Merged& merged, const std::optional<StreamNote>& note);
  void EndJournal();
  bool IsPrevious(std::string_view id) const;
  void OnFeedStarted(uint32_t partition, raft::Index index);
  void OnFeedEnded(uint32_t partition);
  void OnEntries(uint32_t partition, std::vector<raft::Entry> entries);
  void AddEntry(const EntryMerger::Merged& merged);
  void AwaitQuiet();
  void CountQuietStep();
  void AddMessages();
  bool WithholdsIndexes();
  void AddIndexCommands(const DefiningCommands& commands);
  void Break(std::string_view reason);
  int64_t ReplicasWith(raft::Index index);
  bool IsRunning(uint32_t feed) const;

  // RetainedLogs. The logs of other shards count as released.
  bool Has(uint32_t feed, raft::Index index) const override;
  std::vector<raft::Entry> Read(uint32_t feed, raft::Index first, size_t bytes_max) const override;

  ShardLoop& loop_;
  HostTable& hosts_;
  ShardLog& log_;
  const discovery::SlotSet slots_;
  const std::string name_ = StreamId::NewName();
  raft::Term term_ = StreamId::kNoTerm;
  const uint64_t reader_ = base::RandomBits();  // Its name in the feeds of partitions.
  const bool is_rebuilt_;                       // `previous_` is the stream of another node.
  std::optional<MasterPosition> previous_;
  const Events events_;
  Backlog backlog_;
  EntryMerger merger_;
  // The backlog knows a log by the number of its feed, because a retired partition's id may return.
  std::vector<uint32_t> partitions_of_feeds_;
  std::map<uint32_t, uint32_t> feeds_;  // The running ones, by partition.
  discovery::SlotEpoch awaited_ = 0;
  int awaited_seconds_ = 0;
  uint64_t skips_until_ms_ = 0;
  uint64_t skipped_entries_ = 0;
  int quiet_steps_left_ = 0;
  PartitionIndexes streamed_;
  std::optional<CutFinder> cut_;
  int64_t resumable_offset_ = 0;  // Below it, some replica has received other bytes.
  std::deque<Probe> probes_;
  std::string_view broken_;
  DefiningCommands indexes_;               // As of the end of the stream.
  bool has_withheld_indexes_ = false;      // They are due once repl-search-indexes allows it.
  uint64_t digest_;                        // See StreamRecord.
  std::optional<StreamRecord> continued_;  // While both streams have the same bytes.
  std::optional<StreamJournal> journal_;
  MessageFeed messages_;
  RemoteFeeds remote_;
  base::Lifetime lifetime_;
};

}  // namespace server
