#include "server/transfer/psync/full_sync.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "server/platform/logging/logging.h"

namespace server {

FullSync::FullSync(RdbWorker& worker, ExportCalls& calls, ChangeStream* stream,
                   ReplicaOptions options, Done done)
    : worker_(worker),
      calls_(calls),
      stream_(stream),
      options_(std::move(options)),
      slots_(stream != nullptr ? stream->slots() : discovery::SlotSet::All()),
      done_(std::move(done)),
      began_ms_(worker.loop().monotonic_ms()) {
  Begin();
}

void FullSync::Begin() {
  if (!options_.rdb_only) {
    if (!stream_->TakesReaders()) return Soon([this] { Begin(); });
    skipped_entries_ = stream_->skipped_entries();
  }
  if (!options_.wants_keys) {
    result_.cut.offset = stream_->backlog().end();
    Export(std::make_shared<CheckpointReaders>());
    return;
  }
  NeedsLeaders() ? AskLeaders() : OpenOwnCheckpoints();
}

FullSync::~FullSync() {
  progress_->cancelled = true;
  if (stream_ != nullptr) stream_->CancelCut();
}

// This node's replica of the only partition shows one moment too. A backup still prefers the
// leader's, which is never stale.
bool FullSync::NeedsLeaders() const {
  const ShardState& state = worker_.loop().state();
  if (stream_ != nullptr && !state.settings->one_redis()) return false;
  const bool has_everything = state.partitions() == 1 && worker_.hosts().Find(0) != nullptr;
  return !has_everything || stream_ == nullptr;
}

void FullSync::OpenOwnCheckpoints() {
  if (!options_.rdb_only) stream_->BeginCut();
  worker_.CheckpointForTransfer(lifetime_.Guard([this](const std::string& error) {
    if (!error.empty()) return Fail(error);
    const auto choose =
        [this, alive = lifetime_.token()]() -> std::expected<std::vector<uint32_t>, std::string> {
      if (!alive) return std::unexpected(std::string("it was cancelled"));
      return OwnersOf(slots_, worker_.loop().state().partition_map);
    };
    OpenCheckpointSet(worker_, choose, lifetime_.Guard(std::bind_front(&FullSync::OnOpened, this)));
  }));
}

// The first attempts keep writes waiting only briefly. Later ones allow for slow machines.
void FullSync::AskLeaders() {
  constexpr uint32_t kLockTtlMs = 100;
  constexpr int kDoublingsMax = 4;
  if (!options_.rdb_only) {
    if (!stream_->HasStarted()) return Soon([this] { AskLeaders(); });
    stream_->BeginCut();
  }
  const uint32_t lock_ttl_ms = kLockTtlMs << std::min(failures_, kDoublingsMax);
  snapshot_ = std::make_unique<ClusterSnapshot>(worker_.home(), calls_,
                                                ClusterSnapshot::Options{lock_ttl_ms, progress_},
                                                std::bind_front(&FullSync::OnOpened, this));
}

void FullSync::OnOpened(const std::expected<CheckpointSet, std::string>& set) {
  if (!set) return RetryOrFail(set.error());
  assert(set->readers->size() == set->partitions.size());  // The file must lack no partition.
  discovery::SlotSet slots;
  for (const uint32_t partition : set->partitions) slots = slots.With(set->map.SlotsOf(partition));
  if (slots != slots_) return Fail("this node leads other slots now");
  if (!options_.rdb_only) {
    PartitionIndexes checkpoints;
    for (size_t i = 0; i < set->partitions.size(); ++i)
      checkpoints[set->partitions[i]] = (*set->readers)[i]->info().snapshot.last.index;
    if (snapshot_ && !stream_->HasReached(checkpoints)) return Soon([this, set] { OnOpened(set); });
    std::optional<StreamCut> cut = stream_->FinishCut(checkpoints, set->map);
    if (!cut) return RetryOrFail("this node is catching up with its leader");
    result_.cut = std::move(*cut);
  }
  Export(set->readers, options_.wants_base ? std::optional(MarkOf(*set)) : std::nullopt);
}

BaseMark FullSync::MarkOf(const CheckpointSet& set) const {
  const base::Stamp now = worker_.loop().state().counters.clock.last();
  BaseMark mark{set.locked_at, snapshot_ ? set.released_at : now};
  for (size_t i = 0; i < set.partitions.size(); ++i)
    mark.checkpoints.push_back({set.partitions[i], (*set.readers)[i]->info().snapshot.last.index});
  return mark;
}

// The libraries may be newer than the cut. That is harmless, because the stream replaces them all
// at each change.
void FullSync::Export(const RdbWorker::ReadersPtr& readers, std::optional<BaseMark> base) {
  // The stream has passed the cut, so its id covers the terms of the file.
  result_.id = stream_ != nullptr ? stream_->id() : std::string(StreamId::kSize, '0');
  ExportOptions options = worker_.CurrentExportOptions(/*for_replica=*/!options_.rdb_only);
  options.for_valkey = options_.valkey_9;
  options.base = std::move(base);
  if (options_.wants_keys) options.slots = slots_;
  if (!options_.wants_functions) options.libraries.clear();
  if (!options_.wants_keys) options.definitions.clear();
  if (!options_.rdb_only)
    options.position = MasterPosition{result_.id, result_.cut.announced_offset(), 0};
  // Redis skips the file's definitions, and the stream after the cut may hold older ones.
  if (!options_.rdb_only) stream_->RepeatIndexes();
  result_.file = worker_.NewFile();
  worker_.Run(
      [readers, options, file = result_.file, progress = progress_] {
        return ExportRdb(std::move(*readers), options, *file, *progress);
      },
      lifetime_.Guard([this](const storage::Result<uint64_t>& size) {
        if (!size && size.error().code == storage::Code::kNotFound)
          return RetryOrFail(size.error().what);
        if (!size) return Fail(size.error().what);
        OnExported(*size);
      }));
}

void FullSync::OnExported(uint64_t size) {
  snapshot_.reset();
  // Other clients would take the file for a whole one.
  if (progress_->missing_keys != 0 && !options_.takes_incomplete)
    return Fail("the file is not sent, because " + DescribeMissingKeys(*progress_));
  if (!options_.rdb_only) {
    if (stream_->skipped_entries() != skipped_entries_) {
      logging::Info("a replica's file is written again: the stream has skipped an entry");
      result_.file = nullptr;
      return Begin();
    }
    stream_->OnReaderJoined();
  }
  result_.size = size;
  std::exchange(done_, nullptr)(std::move(result_));
}

// An election or a move of slots spoils an attempt, and is over in moments.
void FullSync::RetryOrFail(const std::string& error) {
  constexpr int kFailuresMin = 6;
  constexpr uint64_t kPersistMs = 20'000;
  constexpr int64_t kPauseMs = 100;
  ShardLoop& loop = worker_.loop();
  if (!snapshot_ || (++failures_ >= kFailuresMin && loop.monotonic_ms() - began_ms_ > kPersistMs))
    return Fail(error);
  logging::Info("a snapshot of the cluster starts again: {}", error);
  result_.file = nullptr;
  snapshot_.reset();
  loop.After(kPauseMs * std::min(failures_, 10), lifetime_.Guard([this] { AskLeaders(); }));
}

void FullSync::Soon(std::function<void()> task) {
  constexpr int64_t kPollMs = 10;
  worker_.loop().After(kPollMs, lifetime_.Guard(std::move(task)));
}

}  // namespace server
