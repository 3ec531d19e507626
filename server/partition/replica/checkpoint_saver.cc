#include "server/partition/replica/checkpoint_saver.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "server/partition/execution/memory/memory_wait.h"
#include "server/partition/execution/partition.h"
#include "server/partition/replica/node_limits.h"
#include "storage/checkpoint/tiering/placing_writer.h"

namespace server {
namespace {

// The limit keeps the worker busy and bounds memory.
constexpr int kSlicesInFlightMax = 4;
constexpr size_t kRelocationsAtOnce = 1024;
constexpr size_t kHurriedSliceBytes = 512 << 10;
// What a node's captures may preserve before they hurry, and before changes wait for them.
constexpr size_t kHurriedBytes = 4 << 20;
constexpr size_t kBehindBytes = 12 << 20;
constexpr size_t kNegligibleBytes = 256 << 10;  // For one capture.

// An entry whose term is unknown is committed, and has left the log.
bool IsReplacedIn(const PartitionState& state, const raft::Position& entry) {
  return entry.index > state.core().last().index ||
         state.TermAt(entry.index).value_or(entry.term) != entry.term;
}

// A snapshot may have replaced that checkpoint already. If this fails, the next checkpoint does.
void DropCheckpointAt(storage::CheckpointStore& store, storage::PartitionId id,
                      const raft::Position& last) {
  const auto info = store.Info(id).value_or(std::nullopt);
  if (info && info->snapshot.last == last) (void)store.DropPartition(id);
}

}  // namespace

struct CheckpointSaver::Running {
  std::unique_ptr<storage::Capture>
      capture;  // Owner's thread only; null once the keyspace is gone.
  std::unique_ptr<storage::CheckpointWriter> writer;  // The worker owns it during a step.
  storage::PlacingWriter* placing = nullptr;          // The same, if the store is tiered.
  std::vector<storage::Relocation> relocations;       // They have yet to be applied.
  storage::CheckpointInfo info;
  storage::Status
      status;  // First failure; written by the worker's steps, which run one after another.
  size_t record_bytes = 0;  // See storage::RecordMemory.
  MemoryWait memory_wait;
  uint64_t bytes = 0;
  uint64_t rows = 0;  // Counts changed and deleted keys.
  int slices_in_flight = 0;
  bool full = false;
  bool finishing = false;
  bool aborted = false;
  bool is_early = false;           // See IngestEarly.
  std::optional<Result> ingested;  // It is on disk, and waits for the commit.
  bool has_declined = false;       // See storage::PlacingWriter, like the next.
  size_t dictionary_bytes = 0;
  uint64_t started_ns = base::ReadAwakeNs();

  // The worker calls these.
  storage::Status Open(storage::CheckpointStore& store, storage::PartitionId id,
                       const storage::TierPlan& plan) {
    using Kind = storage::CheckpointStore::Kind;
    const Kind kind = full ? Kind::kFull : Kind::kIncremental;
    const auto take = [this](auto opened) -> storage::Status {
      if (!opened) return std::unexpected(opened.error());
      writer = std::move(*opened);
      return {};
    };
    if (store.tiered() == nullptr) return take(store.NewWriter(id, kind));
    auto opened = store.tiered()->NewWriter(id, kind, plan);
    if (opened) placing = opened->get();
    return take(std::move(opened));
  }
  std::vector<storage::Relocation> TakeRelocations() const {
    return placing != nullptr ? placing->TakeRelocations() : std::vector<storage::Relocation>();
  }
};

CheckpointSaver::CheckpointSaver(Partition& partition, storage::CheckpointStore& store,
                                 Executor& executor, NodeLimits* limits)
    : partition_(partition),
      state_(partition.state()),
      store_(store),
      executor_(executor),
      limits_(limits) {}

CheckpointSaver::~CheckpointSaver() { Abort(); }

bool CheckpointSaver::Start() {
  if (running_ != nullptr || !state_.started()) return false;
  const raft::Index index = state_.executed();
  const std::optional<raft::Term> term = state_.TermAt(index);
  if (!term || index == 0) return false;

  running_ = std::make_shared<Running>();
  lacking_bytes_ = 0;
  running_->info.snapshot.last = {*term, index};
  running_->info.snapshot.configuration = state_.core().ConfigurationAt(index);
  running_->info.hash_seed = state_.keyspace().hash_seed();
  running_->info.keys = state_.keyspace().size();
  running_->info.master_position = state_.keyspace().master_position();
  running_->record_bytes = state_.keyspace().record_memory().to_encode;
  storage::TierPlan plan =
      store_.tiered() != nullptr ? state_.keyspace().tier().Plan(placing_) : storage::TierPlan();
  if (plan.wants_full) full_next_ = true;
  running_->full = full_next_ || damaged_;
  running_->capture = storage::Capture::Begin(state_.keyspace(), running_->full, &plan);
  executor_.Run([run = running_, &store = store_, id = state_.id(),
                 plan = std::move(plan)] { run->status = run->Open(store, id, plan); },
                [] {});
  return true;
}

CheckpointSaver::Progress CheckpointSaver::progress() const {
  if (running_ == nullptr) return {};
  return {.keys = std::min(running_->rows, running_->info.keys), .total = running_->info.keys};
}

void CheckpointSaver::WriteSlice(storage::CaptureSlice slice) {
  running_->rows += slice.rows();
  ++running_->slices_in_flight;
  auto shared = std::make_shared<storage::CaptureSlice>(std::move(slice));
  auto placed = std::make_shared<std::vector<storage::Relocation>>();
  executor_.Run(
      [run = running_, shared, placed] {
        if (run->status) run->status = shared->WriteTo(*run->writer);
        *placed = run->TakeRelocations();
      },
      [run = running_, shared, placed] {
        std::ranges::move(*placed, std::back_inserter(run->relocations));
        run->bytes += shared->bytes();
        --run->slices_in_flight;
      });
}

// Returns false if some are left. A running script's undo log points to the items.
bool CheckpointSaver::ApplyRelocations(size_t count_max) {
  std::vector<storage::Relocation>& relocations = running_->relocations;
  if (relocations.empty()) return true;
  if (state_.keyspace().has_undo_log()) return false;
  const size_t count = std::min(count_max, relocations.size());
  running_->capture->Apply(std::span(relocations).last(count));
  relocations.resize(relocations.size() - count);
  return relocations.empty();
}

// Returns false if the capture must wait, or if the checkpoint has failed.
bool CheckpointSaver::ReserveForRecords() {
  if (record_memory_.bytes() >= running_->record_bytes) return true;
  record_memory_ = base::Reservation(state_.options().memory, base::MemoryUse::kUpkeep);
  const base::Grant grant = record_memory_.GrowOrWait(running_->record_bytes);
  lacking_bytes_ = grant == base::Grant::kYes ? 0 : running_->record_bytes;
  if (grant == base::Grant::kYes) return true;
  if (grant == base::Grant::kNever ||
      running_->memory_wait.IsOverdue(/*lacks_memory=*/true, state_.monotonic_ms())) {
    Discard(Outcome::kFailed, "the server lacks " + std::to_string(running_->record_bytes) +
                                  " bytes of memory to encode its longest element");
    result_->lacks_memory = true;
  }
  return false;
}

// Sets the pace. If a value changes before the capture reaches it, its old version stays in memory
// until then. The captures may preserve as much memory as they leave free. Beyond that they take
// larger slices, and finally they make changes wait.
void CheckpointSaver::SetPreserved(size_t bytes) {
  const size_t growth = bytes - std::exchange(preserved_bytes_, bytes);
  size_t total = bytes;
  if (limits_ != nullptr) total = limits_->preserved_bytes += growth;
  const bool was_behind = is_behind();
  pace_ = Pace::kUsual;
  if (bytes > kNegligibleBytes && total > kHurriedBytes &&
      !base::MayAllocate(state_.options().memory, base::MemoryUse::kWork, total))
    pace_ = total > kBehindBytes ? Pace::kBehind : Pace::kHurried;
  if (limits_ != nullptr && was_behind != is_behind())
    limits_->checkpoints_behind += was_behind ? -1 : 1;
}

bool CheckpointSaver::Advance(size_t bytes_max) {
  if (running_ == nullptr || !ApplyRelocations(kRelocationsAtOnce)) return false;
  if (running_->finishing && !running_->ingested) return false;
  SetPreserved(running_->capture->preserved_bytes());
  if (pace_ != Pace::kUsual)
    bytes_max = std::max(bytes_max, std::min(4 * bytes_max, kHurriedSliceBytes));
  if (!running_->capture->done()) {
    if (running_->slices_in_flight >= kSlicesInFlightMax || !ReserveForRecords()) return false;
    storage::CaptureSlice slice = running_->capture->Next(bytes_max);
    if (slice.bytes() > 0) WriteSlice(std::move(slice));
    return true;
  }
  record_memory_.ShrinkTo(0);
  // Wait for the captured entry to commit: until then another leader may replace it.
  const raft::Position captured = running_->info.snapshot.last;
  if (uncommitted()) {
    if (running_->is_early && !running_->finishing) FinishAndIngest();
    return false;
  }
  const std::optional<raft::Term> term = state_.TermAt(captured.index);
  if (term && *term != captured.term) {
    Abort();  // Another leader replaced the entry. Only this checkpoint is affected.
  } else if (running_->ingested) {
    End(*running_->ingested);
  } else {
    FinishAndIngest();
  }
  return false;
}

std::optional<raft::Position> CheckpointSaver::uncommitted() const {
  if (!running() || partition_.commit() >= running_->info.snapshot.last.index) return std::nullopt;
  return running_->info.snapshot.last;
}

bool CheckpointSaver::IngestEarly() {
  running_->is_early = true;
  return running_->ingested.has_value();
}

bool CheckpointSaver::ingests_early() const { return running() && running_->is_early; }

// The checkpoint may have replaced the newest one.
void CheckpointSaver::AbandonIfEarly() {
  if (!running_->is_early || !running_->finishing) return;
  abandoned_ = running_->info.snapshot.last;
  newest_ = {};
  MarkDamaged();
}

void CheckpointSaver::FinishAndIngest() {
  running_->finishing = true;
  auto placed = std::make_shared<std::vector<storage::Relocation>>();
  executor_.Run(
      [run = running_, placed] {
        if (run->status) run->status = run->writer->Finish(run->info);
        if (run->status) run->status = run->writer->Ingest();
        *placed = run->TakeRelocations();
        if (run->placing != nullptr) {
          run->has_declined = run->placing->has_declined();
          run->dictionary_bytes = run->placing->dictionary_bytes();
        }
        run->writer.reset();
      },
      [this, run = running_, placed] {
        if (run->aborted) return;  // `this` may be gone.
        std::ranges::move(*placed, std::back_inserter(run->relocations));
        Result result;
        if (!run->status) {
          // An incremental checkpoint reads its base, so its retry would fail too.
          if (run->status.error().code == storage::Code::kCorrupt) MarkDamaged();
          result.outcome = Outcome::kFailed;
          result.error = run->status.error().what;
          result.lacks_memory = run->status.error().code == storage::Code::kNoMemory;
        }
        result.last = run->info.snapshot.last;
        result.keys = run->info.keys;
        result.bytes = run->bytes;
        result.duration_ms = (base::ReadAwakeNs() - run->started_ns) / 1'000'000;
        if (!run->is_early || !run->status) return End(std::move(result));
        run->ingested = std::move(result);
      });
}

void CheckpointSaver::End(Result result) {
  // An item that does not know its row's location must be written again.
  const bool has_placed = ApplyRelocations(SIZE_MAX);
  if (result.outcome == Outcome::kDone) {
    if (has_placed) running_->capture->Succeed();
    if (running_->has_declined) state_.keyspace().tier().set_adopted(false);
    state_.keyspace().tier().set_stored_dictionary_bytes(running_->dictionary_bytes);
    newest_ = result.last;
    abandoned_.reset();
    if (running_->full) full_next_ = damaged_ = false;
  } else {
    AbandonIfEarly();
  }
  running_->capture.reset();
  running_.reset();
  result_ = std::move(result);
}

// The need must have halved. Otherwise a record whose size wavers could renew the wait for ever.
bool CheckpointSaver::LacksMemoryNeedlessly() const {
  return state_.keyspace().record_memory().to_encode < lacking_bytes_ / 2;
}

void CheckpointSaver::Abort() {
  if (running()) Discard(Outcome::kAborted, "the state it was taken of was replaced");
  // While its entries may still commit, the checkpoint is the best that a crash could leave.
  if (!abandoned_ || !IsReplacedIn(state_, *abandoned_)) return;
  executor_.Run([&store = store_, id = state_.id(),
                 last = *abandoned_] { DropCheckpointAt(store, id, last); },
                [] {});
}

void CheckpointSaver::AbortUncommitted() {
  if (uncommitted())
    Discard(Outcome::kAborted, "no majority has confirmed this node's latest writes");
}

void CheckpointSaver::Discard(Outcome outcome, std::string reason) {
  AbandonIfEarly();
  running_->aborted = true;
  running_->capture.reset();
  SetPreserved(0);
  record_memory_.ShrinkTo(0);
  // Delete the writer's files on the worker, after the steps that may still use them.
  executor_.Run([run = running_] { run->writer.reset(); }, [] {});
  running_.reset();
  result_ = Result{.outcome = outcome, .error = std::move(reason), .last = {}};
}

std::optional<CheckpointSaver::Result> CheckpointSaver::TakeResult() {
  return std::exchange(result_, std::nullopt);
}

}  // namespace server
