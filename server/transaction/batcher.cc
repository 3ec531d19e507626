#include "server/transaction/batcher.h"

#include <algorithm>
#include <cassert>
#include <memory>
#include <span>
#include <utility>

#include "server/call/peer_commands.h"

namespace server {
namespace {

using RunPiece = CommandRun::Piece;

// Beyond it, the next run opens a new batch.
constexpr size_t kBatchBytesMax = 1 << 20;

// Whether a value that was read within the last `elapsed_ms` was current before them. The margin is
// for rounding, and for the difference in clock rates that leases allow.
bool Predates(const RunPiece& piece, uint64_t elapsed_ms) {
  return piece.state == RunPiece::State::kFailed ||
         9 * uint64_t{piece.age_ms} >= 10 * (elapsed_ms + 1);
}

void TakeResult(const BatchResult& result, raft::Term term, CommandRun& run, RunPiece& piece) {
  const bool ran = result.status == BatchResult::Status::kRan;
  if (run.batches.rechecks) {
    if (ran && term == piece.term && result.written == piece.written) return;
    piece.state = RunPiece::State::kOpen;
    run.batches.needs_locks = true;
  } else if (ran) {
    run.SetReply(piece, RunPiece::State::kRan, result.reply);
    piece.age_ms = result.age_ms;
    piece.term = term;
    piece.written = result.written;
  } else if (result.status == BatchResult::Status::kLocked) {
    run.batches.needs_locks = true;
  }
}

// The whole batch has failed.
void TakeError(const Outcome& error, CommandRun& run, RunPiece& piece) {
  const bool was_deposed =
      error.status == Outcome::Status::kUnknown || error.status == Outcome::Status::kNotExecuted;
  if (error.status == Outcome::Status::kUnsupported || (was_deposed && !run.writes())) {
    piece.state = RunPiece::State::kOpen;
    run.batches.needs_locks = true;
  } else {
    run.SetReply(piece, RunPiece::State::kFailed, error.reply);
  }
}

// Returns the pieces of the commands before the first one that has not run, and reopens the rest. A
// later read must not be older than an earlier one that runs again.
std::span<RunPiece> KeepPrefix(CommandRun& run) {
  const std::span<RunPiece> pieces = run.pieces();
  auto end = std::ranges::find(pieces, RunPiece::State::kOpen, &RunPiece::state);
  if (end == pieces.end()) return pieces;
  end = run.atomic() ? pieces.begin() : std::ranges::find(pieces, end->command, &RunPiece::command);
  for (RunPiece& piece : std::span(end, pieces.end())) piece.state = RunPiece::State::kOpen;
  return {pieces.begin(), end};
}

}  // namespace

void Batcher::Add(const RunPtr& run) {
  assert(!run->writes() || !run->needs_one_instant());
  run->batches = {.began_ms = context_.env.time.monotonic_ms};
  Append(run, run->needs_one_instant() ? BatchCaller::Wants::kRepliesAndAges
                                       : BatchCaller::Wants::kReplies);
}

void Batcher::Append(const RunPtr& run, BatchCaller::Wants wants) {
  const CommandRun::Options& options = run->options;
  for (RunPiece& piece : run->pieces()) {
    if (run->batches.rechecks && piece.state != RunPiece::State::kRan) continue;
    Outgoing& batch = OpenBatch(piece.partition, run);
    if (batch.runs.empty() || batch.runs.back() != run) {
      batch.runs.push_back(run);
      ++run->batches.unanswered;
      PutBatchCaller(
          {options.client, static_cast<uint8_t>(options.resp_version), options.touches, wants},
          batch.commands);
    }
    batch.entries.push_back({run.get(), &piece});
    PutBatchCommand(run->commands()[piece.command].database, run->RawOf(piece), batch.commands);
  }
  assert(run->batches.unanswered > 0);
}

// All pieces of a run for one partition share a batch, which keeps their order.
Batcher::Outgoing& Batcher::OpenBatch(uint32_t partition, const RunPtr& run) {
  const size_t key = 2 * size_t{partition} + (run->writes() ? 1 : 0);
  if (open_.size() <= key) open_.resize(key + 1);
  if (open_[key] != 0) {
    Outgoing& batch = unsent_[open_[key] - 1];
    if (batch.runs.back() == run || batch.commands.size() < kBatchBytesMax) return batch;
  }
  if (unsent_.empty()) context_.sender.Post([this] { Send(); });
  Outgoing& batch = unsent_.emplace_back(Outgoing{partition, run->writes()});
  open_[key] = static_cast<uint32_t>(unsent_.size());
  constexpr size_t kUsualCommands = 16;
  batch.commands.reserve(kUsualCommands * 64);
  batch.entries.reserve(kUsualCommands);
  batch.runs.reserve(kUsualCommands);
  return batch;
}

// Results are posted, so nothing is added to unsent_ meanwhile.
void Batcher::Send() {
  for (Outgoing& batch : unsent_) {
    const uint32_t partition = batch.partition;
    open_[2 * size_t{partition} + (batch.writes ? 1 : 0)] = 0;
    PartitionCall call = PeerCallOf(batch.writes ? commands::kBatchWrite : commands::kBatchRead,
                                    std::move(batch.commands));
    context_.sender.Submit(partition, DeferredOf(std::move(call), /*slot=*/0),
                           [this, sent = std::make_shared<Outgoing>(std::move(batch))](
                               const Outcome& outcome) { OnResults(*sent, outcome); });
  }
  unsent_.clear();
}

void Batcher::OnResults(const Outgoing& batch, const Outcome& outcome) {
  BatchResultReader reader(outcome.reply);
  for (const auto& [run, piece] : batch.entries) {
    const std::optional<BatchResult> result = reader.Next();
    const bool lacks_reply = result && result->status == BatchResult::Status::kRan &&
                             result->reply.empty() && !run->batches.rechecks;
    if (result && !lacks_reply) {
      TakeResult(*result, reader.term(), *run, *piece);
    } else {
      TakeError(outcome.is_error() ? outcome : Outcome::Of(Outcome::Status::kUnknown), *run,
                *piece);
    }
  }
  for (const RunPtr& run : batch.runs) {
    if (--run->batches.unanswered == 0) OnAllAnswered(run);
  }
}

void Batcher::OnAllAnswered(const RunPtr& run) {
  if (run->needs_one_instant()) {
    const uint64_t elapsed_ms = context_.env.time.monotonic_ms - run->batches.began_ms;
    const auto predates = [elapsed_ms](const RunPiece& piece) {
      return Predates(piece, elapsed_ms);
    };
    if (!std::ranges::all_of(KeepPrefix(*run), predates) && !run->batches.rechecks) {
      // If nothing has changed by then, all values were current between the two rounds.
      run->batches.rechecks = true;
      ++context_.counts.rechecked_reads;
      return Append(run, BatchCaller::Wants::kAges);
    }
    ++(run->batches.needs_locks ? context_.counts.locking_reads : context_.counts.unlocked_reads);
  }
  const std::span<const RunPiece> pieces = run->pieces();
  const auto open = std::ranges::find(pieces, RunPiece::State::kOpen, &RunPiece::state);
  if (open == pieces.end()) return run->EndRound(CommandRun::Way::kBatches);
  const size_t answered = open->command - pieces.front().command;
  if (!run->batches.needs_locks) run->Narrow(answered);
  // A transaction waits for whatever has kept the first command from running.
  const bool retries = answered > 0 && !run->batches.needs_locks;
  run->EndRound(retries ? CommandRun::Way::kBatches : CommandRun::Way::kCombined);
}

}  // namespace server
