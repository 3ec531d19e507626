// Checkpoints of a shard's partitions: paced between commands, one after another when asked for
// all.
#include <algorithm>
#include <utility>

#include "server/logging/logging.h"
#include "server/shard/shard.h"

namespace server {
namespace {

// A running checkpoint reads out so much each so often: a small part of a millisecond's work, so
// that commands in between hardly notice, and about 100 MB a second.
constexpr size_t kCheckpointSliceBytes = 128 << 10;
constexpr uint64_t kCheckpointPaceMs = 1;

}  // namespace

// They begin in turns in which their partition is flushed.
void Shard::PaceCheckpoints() {
  if (!may_pace_ && !pacing_) return;
  may_pace_ = false;
  const bool running = std::any_of(hosts_.begin(), hosts_.end(), [](const auto& host) {
    return host->checkpoints().running() || host->verifier().digesting();
  });
  if (running == pacing_) return;
  pacing_ = running;
  if (!running) {
    uv_timer_stop(pace_.get());
    return;
  }
  uv_timer_start(
      pace_.get(),
      [](uv_timer_t* handle) { static_cast<Shard*>(handle->data)->AdvanceCheckpoints(); },
      kCheckpointPaceMs, kCheckpointPaceMs);
}

void Shard::AdvanceCheckpoints() {
  size_t running = 0;
  for (const auto& host : hosts_) running += host->checkpoints().running() ? 1 : 0;
  for (const auto& host : hosts_) {
    if (host->checkpoints().running()) host->checkpoints().Advance(kCheckpointSliceBytes / running);
  }
  AdvanceDigests();
}

void Shard::CheckpointAll(std::function<void(std::string error)> done) {
  if (checkpoint_round_) return done("a checkpoint is under way");
  checkpoint_round_ = std::make_unique<CheckpointRound>();
  checkpoint_round_->done = std::move(done);
  NextCheckpoint();
}

void Shard::NextCheckpoint() {
  while (checkpoint_round_->next < hosts_.size()) {
    PartitionHost& host = *hosts_[checkpoint_round_->next++];
    checkpoint_round_->again = host.checkpoints().running();
    if (host.checkpoints().running() || host.checkpoints().Start()) {
      OnActive(host);
      return;  // OnCheckpointEnded goes on.
    }
  }
  const auto ended = std::move(checkpoint_round_);
  ended->done(ended->error);
}

void Shard::OnCheckpointEnded(PartitionHost& host, const Checkpointer::Result& result) {
  switch (result.outcome) {
    case Checkpointer::Outcome::kDone:
      stats_.checkpoints.Add();
      history_.log_bytes_before = LogBytes(log_.get(), in_log_);
      logging::Info("partition {} checkpoint done log={}/{} keys={} bytes={} ms={}", host.id(),
                    result.last.term, result.last.index, result.keys, result.bytes,
                    result.duration_ms);
      break;
    case Checkpointer::Outcome::kFailed:
      stats_.checkpoint_failures.Add();
      logging::Error("partition {} checkpoint failed: {}", host.id(), result.error);
      break;
    case Checkpointer::Outcome::kAborted:
      logging::Info("partition {} checkpoint given up: {}", host.id(), result.error);
      break;
  }
  RefuseWrites();
  if (!checkpoint_round_ || checkpoint_round_->next == 0) return;
  if (hosts_[checkpoint_round_->next - 1].get() != &host) return;  // By itself.
  if (std::exchange(checkpoint_round_->again, false)) {
    --checkpoint_round_->next;
  } else if (checkpoint_round_->error.empty()) {
    checkpoint_round_->error = result.error;
  }
  NextCheckpoint();
}

}  // namespace server
