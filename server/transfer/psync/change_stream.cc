#include "server/transfer/psync/change_stream.h"

#include <xxhash.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "base/field_codec.h"
#include "server/platform/logging/logging.h"
#include "server/scripting/function_set.h"
#include "server/transfer/psync/feed_source.h"
#include "server/transfer/psync/replica_link.h"
#include "server/transfer/redis/defining_commands.h"
#include "server/transfer/redis/encode_command.h"
#include "server/transfer/redis/indexes/index_changes.h"

namespace server {
namespace {

DefiningCommands CurrentIndexes(const ShardState& state) {
  return ExportDefinitions(*state.counters.definitions.Get(), /*for_replica=*/true);
}

std::string CurrentFunctions(ShardLoop& loop) {
  return scripting::EncodeFunctions(*loop.shared().scripts.functions.Get());
}

// Two nodes with the same digest turn entries into the same bytes, and have sent the same
// definitions. A change of AppendEntryCommands needs a new kDialect.
uint64_t DigestOf(ShardLoop& loop, const DefiningCommands& indexes) {
  constexpr uint32_t kDialect = 1;
  const Settings& settings = loop.settings();
  std::string bytes =
      base::EncodeFields(kDialect, CurrentFunctions(loop),
                         settings.repl_search_indexes ? indexes : DefiningCommands());
  for (const auto& [name, new_name] : settings.renamed_commands)
    bytes += base::EncodeFields(name, new_name);
  return XXH3_64bits(bytes.data(), bytes.size());
}

MasterPosition AnchorOf(const StreamRecord& record) {
  return {StreamId{record.name, record.reached_term}.ToString(), record.anchor_offset};
}

// This node's replica of the only partition, if a stream of it can have a journal.
PartitionHost* FindJournalled(Shard& home) {
  const ShardState& state = home.state();
  if (!state.clustered() || !state.settings->one_redis() || state.partition_map.groups() != 1 ||
      state.topology->protocol_version < kProtocolOf050)
    return nullptr;
  PartitionHost* host = home.hosts().FindStarted(0);
  return host != nullptr && host->logged() && host->state().in_step() ? host : nullptr;
}

}  // namespace

// Takes a partition's reports from its shard to the stream.
class ChangeStream::Sink final : public FeedSink {
 public:
  Sink(ChangeStream& stream, uint32_t partition)
      : shards_(stream.loop_.group()),
        partition_(partition),
        reader_(stream.reader_),
        clustered_(stream.loop_.settings().cluster_enabled),
        run_(stream.lifetime_.Guard([&stream](const Task& task) { task(stream); })) {}

  // Starts the feed unless it is running. See StartOfFeed for the last two parameters.
  static void Follow(const std::shared_ptr<Sink>& sink, Shard& shard, discovery::SlotEpoch epoch,
                     bool has_slots) {
    PartitionHost* host = shard.hosts().FindStarted(sink->partition_);
    if (host == nullptr) return sink->OnGap();
    if (host->partition().feed().Serves(sink->reader_)) return;
    const std::optional<raft::Index> start = StartOfFeed(*host, epoch, has_slots);
    if (!start) return sink->OnGap();
    FollowAfter(sink, *host, *start);
  }

  static void FollowAfter(const std::shared_ptr<Sink>& sink, PartitionHost& host,
                          raft::Index index) {
    Partition& partition = host.partition();
    partition.entry().set_has_reader(true);
    partition.feed().Start(sink->reader_, index, sink);
    sink->Post([id = sink->partition_, index](ChangeStream& to) { to.OnFeedStarted(id, index); });
    if (sink->clustered_) partition.feed().OnCommitted(host.core().log(), partition.commit());
  }

  void OnEntries(std::vector<raft::Entry> entries) override {
    Post([partition = partition_, entries = std::move(entries)](ChangeStream& stream) {
      stream.OnEntries(partition, entries);
    });
  }
  void OnGap() override {
    Post([partition = partition_](ChangeStream& stream) { stream.OnFeedEnded(partition); });
  }
  // In a cluster, WAIT counts only Raft followers. A single server's partition is on the home
  // shard.
  int64_t ReplicasWith(raft::Index index) override {
    int64_t count = 0;
    if (!clustered_) run_([&](ChangeStream& stream) { count = stream.ReplicasWith(index); });
    return count;
  }

 private:
  using Task = std::function<void(ChangeStream&)>;

  void Post(Task task) {
    if (shards_.IsCurrent(0)) return run_(task);
    shards_.On(0, [run = run_, task = std::move(task)](Shard&) { run(task); });
  }

  ShardGroup& shards_;
  const uint32_t partition_;
  const uint64_t reader_;
  const bool clustered_;
  const std::function<void(const Task&)> run_;
};

ChangeStream::ChangeStream(Shard& home, ExportCalls& calls, discovery::SlotSet slots, Origin origin,
                           Events events)
    : loop_(home.loop()),
      hosts_(home.hosts()),
      log_(home.log()),
      slots_(std::move(slots)),
      is_rebuilt_(origin.record.has_value()),
      previous_(origin.record ? AnchorOf(*origin.record) : std::move(origin.master)),
      events_(std::move(events)),
      backlog_(previous_ ? previous_->offset : 0, *this, loop_.state().command_names,
               loop_.state().memory),
      merger_(loop_.state().partition_map, slots_),
      indexes_(CurrentIndexes(loop_.state())),
      digest_(DigestOf(loop_, indexes_)),
      messages_(loop_, home.services().partitions, slots_, [this] { AddMessages(); }),
      remote_(loop_, calls, reader_,
              {std::bind_front(&ChangeStream::OnFeedStarted, this),
               std::bind_front(&ChangeStream::OnEntries, this),
               std::bind_front(&ChangeStream::OnFeedEnded, this)}) {
  if (previous_ && !origin.record) backlog_.AddText(EncodeCommand({"SELECT", "0"}));
  ++loop_.shared().memory.change_streams;
  if (loop_.state().partitions() > 1) {
    constexpr uint64_t kSkipsForMs = 60'000;  // A leader may never hear of this node.
    skips_until_ms_ = loop_.monotonic_ms() + kSkipsForMs;
    AwaitQuiet();
  }
  StartJournal(home, origin.record);
  FollowPartitions();
}

// By Raft's log matching, a log that has the reached entry has all that the stream had before it,
// and no other entries of that term after it.
std::optional<StreamRecord> ChangeStream::FindContinuable(Shard& home, std::string_view id,
                                                          int64_t offset) {
  const StreamId asked = StreamId::Parse(id);
  PartitionHost* host = FindJournalled(home);
  std::optional<StreamRecord> record =
      host != nullptr ? FindStreamRecord(host->keyspace(), asked.name) : std::nullopt;
  const bool fits = record && asked.term <= record->reached_term &&
                    record->anchor_offset <= offset &&
                    record->epoch == host->state().slot_record().epoch &&
                    host->state().TermAt(record->reached_index) == record->reached_term &&
                    record->digest == DigestOf(home.loop(), CurrentIndexes(home.state()));
  return fits ? record : std::nullopt;
}

// The entries up to the commit index arrive at once.
void ChangeStream::StartJournal(Shard& home, const std::optional<StreamRecord>& record) {
  PartitionHost* host = FindJournalled(home);
  if (host == nullptr) return;
  const raft::Index commit = host->partition().commit();
  continued_ = record;
  if (record && record->logged_at > commit) return Break("this node's replica is behind");
  const raft::Index after =
      record ? record->anchor_index : std::min(commit, host->state().executed());
  Sink::FollowAfter(std::make_shared<Sink>(*this, 0), *host, after);
  term_ = host->state().TermAt(commit).value_or(0);
  if (record && (!broken_.empty() || term_ > record->reached_term)) continued_.reset();
  if (!broken_.empty()) return;
  journal_.emplace(home, name_, merger_.EpochOf(0), raft::Position{term_, commit}, backlog_.end());
  if (record) RepeatIndexes();  // The other node may have ended just after a flush.
}

// Without a log to pass through, replicas still need their PING and their messages.
void ChangeStream::KeepJournal(int64_t acknowledged) {
  if (!journal_ || !broken_.empty()) return;
  if (!journal_->is_refused()) return journal_->Advance(acknowledged, digest_);
  logging::Warn("replicas of this node cannot resume on another node: the leader has no room");
  term_ = StreamId::kNoTerm;
  EndJournal();
}

void ChangeStream::EndJournal() {
  const std::string waiting = journal_->TakeWaiting();
  journal_.reset();
  continued_.reset();
  if (!waiting.empty()) backlog_.AddText(waiting);
  events_.on_changed();
}

void ChangeStream::AddText(std::string_view commands, std::string_view lack_of_memory) {
  if (commands.empty() || !broken_.empty()) return;
  const size_t waiting_bytes = journal_ ? journal_->waiting_bytes() + commands.size() : 0;
  if (!backlog_.MayAdd(std::max(2 * waiting_bytes, commands.size())) ||
      std::cmp_greater(waiting_bytes, UnsentBytesMax(loop_.settings())))
    return Break(lack_of_memory);
  if (journal_) {
    journal_->Add(commands);
  } else {
    backlog_.AddText(commands);
  }
  events_.on_changed();
}

// After a move of slots, the stream no longer follows from one log.
void ChangeStream::AddNote(const EntryMerger::Merged& merged) {
  const std::optional<StreamNote> note = StreamNoteIn(merged.entry);
  if (continued_) Continue(merged, note);
  if (!journal_) return;
  const bool is_own = note && note->record.name == name_;
  if (is_own && !note->commands.empty()) backlog_.AddText(note->commands);
  term_ = merged.entry.term;
  journal_->OnEntry({term_, merged.entry.index}, backlog_.end(), is_own ? note->record.number : 0);
  if (merged.epoch != journal_->epoch()) EndJournal();
}

// The other stream is rebuilt until the journal begins. Both then stay equal until either has a
// note with commands. This one's first note follows all that an ended node can have sent.
void ChangeStream::Continue(const EntryMerger::Merged& merged,
                            const std::optional<StreamNote>& note) {
  constexpr int64_t kRebuiltBytesMax = 64 << 20;  // The thread does nothing else meanwhile.
  const bool has_commands =
      note && note->record.name == continued_->name && !note->commands.empty();
  if (has_commands && !journal_) backlog_.AddText(note->commands);
  const bool differs = merged.entry.term > continued_->reached_term ||
                       merged.epoch != continued_->epoch ||
                       (journal_ && (has_commands || (note && note->record.name == name_)));
  if (!differs) previous_->offset = backlog_.end();
  if (journal_) return differs ? continued_.reset() : void();
  if (merged.epoch != continued_->epoch ||
      backlog_.end() - continued_->anchor_offset >
          std::min(kRebuiltBytesMax, UnsentBytesMax(loop_.settings())))
    Break("the replica is too far behind");
}

bool ChangeStream::MayCatchUpWith(std::string_view id) const {
  return continued_ && IsPrevious(id);
}

ChangeStream::~ChangeStream() {
  --loop_.shared().memory.change_streams;
  loop_.group().OnAll([reader = reader_](Shard& shard) {
    for (const auto& host : shard.hosts().all()) {
      Partition& partition = host->partition();
      partition.feed().Stop(reader);
      partition.entry().set_has_reader(false);
    }
  });
}

std::vector<uint32_t> ChangeStream::Partitions() const {
  return OwnersOf(slots_, loop_.state().partition_map);
}

// A partition without slots may get some of this stream's.
void ChangeStream::FollowPartitions() {
  const discovery::PartitionMap& map = loop_.state().partition_map;
  for (uint32_t id = 0; id < map.groups(); ++id) {
    const bool has_slots = merger_.Needs(id);
    const bool is_wanted = has_slots || loop_.settings().one_redis() || loop_.state().Leads(id);
    if (!is_wanted || feeds_.contains(id) || remote_.Follows(id)) continue;
    if (const PartitionPlacement* placement = loop_.state().PlacementOf(id);
        loop_.settings().one_redis() && placement != nullptr &&
        std::ranges::count(placement->replicas, loop_.state().topology->self) == 0) {
      remote_.Follow(id, merger_.EpochOf(id), has_slots);
      continue;
    }
    loop_.group().On(loop_.group().IndexOf(id),
                     [sink = std::make_shared<Sink>(*this, id), epoch = merger_.EpochOf(id),
                      has_slots](Shard& shard) { Sink::Follow(sink, shard, epoch, has_slots); });
  }
}

void ChangeStream::OnFeedStarted(uint32_t partition, raft::Index index) {
  if (feeds_.contains(partition)) return Break("a partition is being moved off this node");
  feeds_[partition] = static_cast<uint32_t>(partitions_of_feeds_.size());
  partitions_of_feeds_.push_back(partition);
  streamed_[partition] = index;
  AddMessages();
}

void ChangeStream::OnFeedEnded(uint32_t partition) {
  feeds_.erase(partition);
  if (merger_.Needs(partition)) Break("a partition is being restored or moved");
}

void ChangeStream::OnEntries(uint32_t partition, std::vector<raft::Entry> entries) {
  if (!broken_.empty()) return;
  for (raft::Entry& entry : entries) merger_.Add(partition, std::move(entry));
  while (const std::optional<EntryMerger::Merged> merged = merger_.Next()) {
    AddEntry(*merged);
    if (!broken_.empty()) return;
  }
  if (merger_.failed()) return Break("a partition has other slots now");
  if (std::cmp_greater(merger_.waiting_bytes(), UnsentBytesMax(loop_.settings())))
    return Break("the writes after a move of slots exceed client-output-buffer-limit");
  AddMessages();
  events_.on_changed();
}

void ChangeStream::AddEntry(const EntryMerger::Merged& merged) {
  if (merged.counts && !backlog_.MayAdd(merged.entry.payload_bytes()))
    return Break("this server lacks the memory to pass on a large write");
  const int64_t begin = backlog_.end();
  const EntryScope scope = merged.counts
                               ? backlog_.AddEntry(feeds_.at(merged.partition), merged.entry)
                               : EntryScope::kKeys;
  if (scope == EntryScope::kStaged) {
    if (loop_.monotonic_ms() >= skips_until_ms_)
      return Break("a value has arrived in several entries of the log");
    ++skipped_entries_;
    resumable_offset_ = backlog_.end();
    AwaitQuiet();
  }
  // Redis has no command that flushes only the keys of one partition.
  if (scope == EntryScope::kDatabases && !merged.has_all_slots)
    return Break("a database was flushed or swapped");
  if (cut_) cut_->Add({merged.partition, merged.entry.index, begin, backlog_.end(), merged.epoch});
  streamed_[merged.partition] = merged.entry.index;
  if ((journal_ || continued_) && merged.partition == 0) AddNote(merged);
  // A replica drops its indexes at each flush. Here they outlive a flush in a script, and a newer
  // index may have overtaken the flush.
  if (scope == EntryScope::kDatabases && (journal_ || !continued_)) RepeatIndexes();
}

// The wait counts steps instead of time, because a stalled node announces nothing.
void ChangeStream::AwaitQuiet() {
  constexpr int kQuietSteps = 10;
  const bool is_counting = quiet_steps_left_ > 0;
  quiet_steps_left_ = kQuietSteps;
  if (!is_counting) CountQuietStep();
}

void ChangeStream::CountQuietStep() {
  constexpr int64_t kStepMs = 50;
  loop_.After(kStepMs, lifetime_.Guard([this] {
    --quiet_steps_left_;
    if (quiet_steps_left_ > 0) CountQuietStep();
  }));
}

void ChangeStream::AddMessages() {
  AddText(messages_.TakeReady(streamed_),
          "this server lacks the memory to pass on published messages");
}

void ChangeStream::OnSecond(int64_t waiting_bytes_max) {
  constexpr int kAwaitedSecondsMax = 10;
  if (std::cmp_greater(messages_.waiting_bytes(), waiting_bytes_max))
    return Break("published messages exceed client-output-buffer-limit");
  const discovery::SlotEpoch before = std::exchange(awaited_, merger_.awaited());
  awaited_seconds_ = awaited_ != 0 && awaited_ == before ? awaited_seconds_ + 1 : 0;
  if (awaited_seconds_ == kAwaitedSecondsMax)
    return Break("this node has only one of the partitions between which slots have moved");
  FollowPartitions();
  if (has_withheld_indexes_) AddIndexChanges();
  messages_.AskAgain();
  backlog_.ForgetReleased();
}

void ChangeStream::Break(std::string_view reason) {
  broken_ = reason;
  if (continued_ && !journal_)
    hosts_.Find(0)->partition().feed().Stop(reader_);  // It would read on.
  events_.on_changed();
}

void ChangeStream::AddCommand(std::initializer_list<std::string_view> args) {
  AddText(EncodeCommand(args), "this server lacks the memory to pass on its own commands");
}

// WAIT covers the change too.
void ChangeStream::AddFunctions() {
  probes_.clear();
  AddCommand({"FUNCTION", "RESTORE", CurrentFunctions(loop_), "FLUSH"});
  digest_ = DigestOf(loop_, indexes_);
}

bool ChangeStream::WithholdsIndexes() {
  const bool withholds = !loop_.settings().repl_search_indexes;
  has_withheld_indexes_ |= withholds;
  return withholds;
}

void ChangeStream::AddIndexChanges() {
  if (WithholdsIndexes()) return;
  if (std::exchange(has_withheld_indexes_, false)) RepeatIndexes();
  const DefiningCommands before = std::exchange(indexes_, CurrentIndexes(loop_.state()));
  digest_ = DigestOf(loop_, indexes_);  // It also covers repl-search-indexes.
  if (before == indexes_) return;
  probes_.clear();  // WAIT covers a change. Repetitions could put it off forever.
  AddIndexCommands(IndexChanges(before, indexes_));
}

void ChangeStream::RepeatIndexes() {
  if (!WithholdsIndexes()) AddIndexCommands(IndexChanges({}, indexes_));
}

void ChangeStream::AddIndexCommands(const DefiningCommands& commands) {
  for (const std::vector<std::string>& command : commands)
    AddText(EncodeCommand(command), "this server lacks the memory to pass on its search indexes");
}

// A replica may have missed the last change of the other node's id.
bool ChangeStream::IsPrevious(std::string_view id) const {
  if (!previous_) return false;
  const StreamId asked = StreamId::Parse(id);
  const StreamId known = StreamId::Parse(previous_->id);
  return id == previous_->id ||
         (is_rebuilt_ && asked.name == known.name && asked.term < known.term);
}

bool ChangeStream::CanResume(std::string_view id, int64_t offset, bool adopts_id) {
  backlog_.ForgetReleased();
  const bool same_history =
      HasHadId(id) || (adopts_id && IsPrevious(id) && offset <= previous_->offset);
  return same_history && offset >= std::max(backlog_.begin(), resumable_offset_) &&
         offset <= backlog_.end();
}

bool ChangeStream::IsComplete() {
  PartitionHost* host = hosts_.FindStarted(0);
  return host != nullptr && broken_.empty() &&
         streamed_[0] == host->partition().entry().last_write();
}

bool ChangeStream::HasStarted() const {
  return std::ranges::all_of(Partitions(), [this](uint32_t id) { return feeds_.contains(id); });
}

bool ChangeStream::HasReached(const PartitionIndexes& indexes) const {
  return std::ranges::all_of(indexes, [this](const auto& wanted) {
    const auto found = streamed_.find(wanted.first);
    return found != streamed_.end() && found->second >= wanted.second;
  });
}

std::optional<StreamCut> ChangeStream::FinishCut(const PartitionIndexes& checkpoints,
                                                 const discovery::PartitionMap& map) {
  std::optional<StreamCut> cut;
  if (cut_ && broken_.empty()) cut = cut_->Find(checkpoints, streamed_, backlog_, map);
  cut_.reset();
  if (cut && !cut->prefix.empty()) resumable_offset_ = cut->offset;
  return cut;
}

// WAIT polls this. The first call for an index asks the replicas for their offsets.
int64_t ChangeStream::ReplicasWith(raft::Index index) {
  constexpr size_t kProbesMax = 4096;  // A later probe can answer for a forgotten one.
  if (streamed_[0] < index) return 0;
  if (probes_.empty() || probes_.back().index < index) {
    if (probes_.size() == kProbesMax) probes_.pop_front();
    probes_.push_back({streamed_[0], backlog_.end()});
    AddCommand({"REPLCONF", "GETACK", "*"});
  }
  const auto probe = std::partition_point(
      probes_.begin(), probes_.end(), [index](const Probe& each) { return each.index < index; });
  return events_.count_acknowledged(probe->offset);
}

bool ChangeStream::IsRunning(uint32_t feed) const {
  const auto running = feeds_.find(partitions_of_feeds_[feed]);
  return running != feeds_.end() && running->second == feed;
}

bool ChangeStream::Has(uint32_t feed, raft::Index index) const {
  const uint32_t partition = partitions_of_feeds_[feed];
  if (!IsRunning(feed)) return false;
  const storage::SharedLog* log = log_.get();
  const PartitionHost* host = hosts_.FindStarted(partition);
  return log != nullptr && host != nullptr && host->logged() && log->FirstIndex(partition) <= index;
}

std::vector<raft::Entry> ChangeStream::Read(uint32_t feed, raft::Index first,
                                            size_t bytes_max) const {
  std::vector<raft::Entry> entries;
  const PartitionHost* host = hosts_.FindStarted(partitions_of_feeds_[feed]);
  if (host != nullptr && IsRunning(feed)) host->core().log().Read(first, bytes_max, entries);
  return entries;
}

}  // namespace server
