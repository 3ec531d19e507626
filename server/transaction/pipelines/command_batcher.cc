#include "server/transaction/pipelines/command_batcher.h"

#include <algorithm>
#include <cassert>
#include <span>
#include <utility>

#include "base/field_codec.h"
#include "resp/memory_errors.h"
#include "server/call/replies_ok.h"
#include "server/partition/execution/request_copies.h"

namespace server {
namespace {

using RunPortion = CommandRun::Portion;
using Result = BatchResult::Status;

// Beyond it, the next run opens new batches.
constexpr size_t kBatchBytesMax = 1 << 20;
constexpr size_t kKeptBatchBytesMax = 64 << 10;
// A read that has waited this long is repeated if its partition has a new leader.
constexpr uint64_t kFollowLeaderAfterMs = 100;
constexpr uint64_t kResultsTimeoutMs = 10'000;
constexpr size_t kMissesAtOnceMax = 16;

constexpr auto kEveryPortion = [](const CommandRun&, const RunPortion&) { return true; };

// Whether a value that was read within the last `elapsed_ms` was current before them. The margin is
// for rounding, and for the difference in clock rates that leases allow.
bool Predates(const RunPortion& portion, uint64_t elapsed_ms) {
  return 9 * uint64_t{portion.age_ms} >= 10 * (elapsed_ms + 1);
}

bool HasFailed(Result status) {
  return status == Result::kNotExecuted || status == Result::kUnknown;
}

bool ReturnsValues(CommandRun& run, const RunPortion& portion) {
  const Command& command = run.CommandOf(portion);
  return command.Has(kWrite) && WriteReturnsValues(command, run.Read(portion).args);
}

ReplyRoom RoomOfPortion(CommandRun& run, const RunPortion& portion, size_t value_bytes) {
  if (!ReturnsValues(run, portion)) return {};
  const bool is_first = &portion == run.portions().data();
  return {.bytes = FirstRoomBytes(value_bytes, is_first),
          .policy = is_first ? ReplyRoom::Policy::kFirstOfRound : ReplyRoom::Policy::kLaterInRound};
}

void KeepAge(const BatchResult& result, RunPortion& portion) {
  portion.age_ms = result.age_ms;
  portion.term = result.term;
  portion.written = result.written;
}

void TakeResult(const BatchResult& result, CommandRun& run, RunPortion& portion) {
  const bool ran = result.status == Result::kRan;
  const bool has_failed = HasFailed(result.status);
  if (run.batches.rechecks) {
    if (ran && result.term == portion.term && result.written == portion.written) return;
    portion.state = RunPortion::State::kOpen;
    run.batches.must_wait = true;
  } else if (ran) {
    run.SetReply(portion, result.reply);
    KeepAge(result, portion);
  } else if (has_failed && run.writes()) {  // Even a read would overtake the writes behind it.
    run.SetReply(portion, result.reply,
                 result.status == Result::kUnknown ? Outcome::Status::kUnknown
                                                   : Outcome::Status::kNotExecuted);
  } else if (result.status != Result::kSkipped) {
    run.batches.must_wait = true;
    run.batches.lost_read = run.batches.lost_read || has_failed;
  }
}

// The portion keeps the age that the leader has sent.
void TakeRepeated(const BatchResult& result, CommandRun& run, RunPortion& portion) {
  if (result.status == Result::kRan) return run.SetReply(portion, result.reply);
  run.batches.lost_read = run.batches.missed_replica = true;
}

// Returns the portions of the units before the first one that has not run, and reopens the rest. A
// later read must not be older than an earlier one that runs again.
std::span<RunPortion> KeepPrefix(CommandRun& run) {
  const std::span<RunPortion> portions = run.portions();
  auto end = std::ranges::find(portions, RunPortion::State::kOpen, &RunPortion::state);
  if (end == portions.end()) return portions;
  end = std::ranges::find(portions, end->unit, &RunPortion::unit);
  for (RunPortion& portion : std::span(end, portions.end()))
    portion.state = RunPortion::State::kOpen;
  return {portions.begin(), end};
}

}  // namespace

void CommandBatcher::Add(const RunPtr& run) {
  assert(!run->writes() || !run->needs_one_instant());
  const auto leaves = [&](const RunPortion& portion) {
    return context_.env.batches.Locate(portion.partition, run->options.local).remote();
  };
  if (run->writes() && run->options.needs_receipts && std::ranges::any_of(run->portions(), leaves))
    return AddAsCalls(run);
  // A read that a replica fails to repeat must run again, so no write may follow it.
  run->batches = {.began_ms = context_.env.time.monotonic_ms,
                  .uses_replicas = !run->writes() && !run->batches.missed_replica};
  Append(run, run->needs_one_instant() ? BatchWants::kRepliesAndAges : BatchWants::kReplies);
}

void CommandBatcher::AddAsCalls(const RunPtr& run) {
  assert(!run->needs_one_instant());
  const size_t bytes = ShortenToCalls(*run);
  call_bytes_ += bytes;
  // One long reply must not slow down the whole run.
  const size_t value_bytes = std::exchange(run->value_bytes, run->value_bytes / 2);
  run->batches = {.unanswered = run->portions().size(), .call_bytes = bytes};
  context_.sender.Post([this, run, value_bytes] {
    for (RunPortion& portion : run->portions()) {
      const CommandList::Item& item = run->commands()[portion.command];
      PartitionCall call = CallOf(*item.command, run->Read(portion).args, item.database, 2);
      SetCaller(call, run->options.caller, /*may_span=*/false);
      call.caller.slot_epoch = portion.slot_epoch;
      call.caller.downloads = run->may_download();
      Deferred command = DeferredOf(std::move(call), item.slot);
      command.room = RoomOfPortion(*run, portion, value_bytes);
      context_.sender.Submit(portion.partition, std::move(command),
                             [this, run, &portion](Outcome outcome) {
                               OnCallAnswered(run, portion, std::move(outcome));
                             });
    }
  });
}

// A call takes many times the memory of a small command. A run gets half of what the others leave,
// and always a little, so that calls for a partition without a leader hold up nobody else.
//
// The room for the replies counts too, because they pile up until the round ends. A reply
// without a room may have any size, so it ends the round.
size_t CommandBatcher::ShortenToCalls(CommandRun& run) const {
  constexpr size_t kLeastBytes = 8 << 10;
  constexpr size_t kSharedBytesMax = 32 << 20;  // Well within Forwarder::kCallsMax.
  const size_t shared =
      run.portions().size() == 1
          ? 0
          : std::min(context_.env.workspace.memory.limit_bytes() / 64, kSharedBytesMax);
  const size_t most = std::max(kLeastBytes, (shared - std::min(shared, call_bytes_)) / 2);
  size_t bytes = 0;
  size_t units = 0;
  bool is_full = false;
  for (; units < run.portions().size() && !is_full; ++units) {
    const RunPortion& portion = run.portions()[units];
    const bool returns_values = ReturnsValues(run, portion);
    if (returns_values) bytes += FirstRoomBytes(run.value_bytes, /*is_first=*/false);
    bytes += kCallOverheadBytes + run.RawOf(portion).size();
    is_full = bytes >= most || (returns_values && run.options.speaks_040);
  }
  if (is_full && units < run.round_units()) run.Narrow(units);
  run.Shorten(units);
  return bytes;
}

void CommandBatcher::OnCallAnswered(const RunPtr& run, RunPortion& portion, Outcome outcome) {
  const size_t wanted_bytes = resp::WantedMemoryOf(outcome.reply);
  if (wanted_bytes != 0) run->batches.lacked_memory = true;
  if (ReturnsValues(*run, portion))
    run->value_bytes = std::max({run->value_bytes, outcome.reply.size(), wanted_bytes});
  if (outcome.status != Outcome::Status::kMisrouted) run->SetOutcome(portion, std::move(outcome));
  if (--run->batches.unanswered == 0) OnCallsAnswered(run);
}

// The portions that are still open were misrouted.
void CommandBatcher::OnCallsAnswered(const RunPtr& run) {
  call_bytes_ -= run->batches.call_bytes;
  if (run->batches.lacked_memory) run->PostponeReturnedCalls();
  const auto is_open = [](const RunPortion& portion) {
    return portion.state == RunPortion::State::kOpen;
  };
  if (std::ranges::none_of(run->portions(), is_open))
    return run->EndRound(CommandRun::Way::kBatches);
  const auto again = [run] { run->EndRound(CommandRun::Way::kBatches); };
  const auto fail = [=](const Outcome& error) {
    run->FailWhere(is_open, error);
    again();
  };
  context_.sender.AwaitNextMap(run->map_version(), {again, fail});
}

// All portions of a run for one partition share a batch, which keeps their order.
void CommandBatcher::Append(const RunPtr& run, BatchWants wants) {
  bool is_full = false;
  for (RunPortion& portion : run->portions()) {
    if (run->batches.rechecks && portion.state != RunPortion::State::kRan) continue;
    // A cached route may name another node, although this one leads by now.
    const bool local = run->options.local || (run->writes() && run->options.needs_receipts);
    CommandBatch& batch = OpenBatchFor(portion.partition, local);
    if (batch.runs.empty() || batch.runs.back() != run) {
      batch.runs.push_back(run);
      const ReplicaUse use = run->batches.uses_replicas ? batch.replica_use : ReplicaUse::kNever;
      PutBatchCaller(run->options.caller, {wants, use, run->may_download()}, batch.commands);
    }
    Put(batch, *run, portion);
    is_full = is_full || batch.commands.size() >= kBatchBytesMax;
  }
  assert(run->batches.unanswered > 0);
  if (is_full) CloseBatches();
}

// The run must be the batch's last.
inline void CommandBatcher::Put(CommandBatch& batch, CommandRun& run, RunPortion& portion) {
  PutBatchCommand(
      {static_cast<uint32_t>(batch.entries.size()), portion.partition,
       run.commands()[portion.command].database, run.RawOf(portion), portion.slot_epoch},
      batch.commands);
  batch.entries.push_back({&portion, static_cast<uint32_t>(batch.runs.size() - 1)});
  ++batch.unanswered;
  ++run.batches.unanswered;
}

void CommandBatcher::RepeatOnReplica(const RunPtr& run, RunPortion& portion,
                                     const BatchResult& result) {
  const std::optional<ReadVoucher> voucher = base::DecodeFields<ReadVoucher>(result.reply);
  KeepAge(result, portion);
  CommandBatch& batch = OpenBatchFor(portion.partition, /*local=*/true);
  batch.runs.push_back(run);
  PutBatchCaller(
      run->options.caller,
      {.wants = BatchWants::kRepeatedReplies, .voucher = voucher.value_or(ReadVoucher())},
      batch.commands);
  Put(batch, *run, portion);
  batch.entries.back().repeats = true;
}

CommandBatcher::CommandBatch& CommandBatcher::OpenBatchFor(uint32_t partition, bool local) {
  const size_t key = 2 * size_t{partition} + (local ? 1 : 0);
  if (routes_.size() <= key) routes_.resize(key + 1);
  Route& route = routes_[key];
  if (std::exchange(route.generation, generation_) == generation_) return *route.batch;

  const ShardAddress to = context_.env.batches.Locate(partition, local);
  const std::span<CommandBatch*> open = std::span(unsent_).subspan(first_open_);
  if (const auto found = std::ranges::find(open, to, &CommandBatch::to); found != open.end())
    return *(route.batch = *found);

  if (unsent_.empty()) context_.sender.Post([this] { Send(); });
  if (free_.empty()) {
    free_.push_back(&batches_.emplace_back());
    batches_.back().slot = static_cast<uint32_t>(batches_.size() - 1);
  }
  CommandBatch& batch = *unsent_.emplace_back(free_.back());
  free_.pop_back();
  batch.to = to;
  batch.replica_use =
      to.remote() ? context_.env.batches.ReplicaUseFor(to.node) : ReplicaUse::kNever;
  batch.serial = ++last_serial_;
  batch.commands.clear();
  PutBatchHeader({{.shard = context_.env.shard}, batch.slot, batch.serial}, batch.commands);
  return *(route.batch = &batch);
}

void CommandBatcher::CloseBatches() {
  first_open_ = unsent_.size();
  ++generation_;
}

void CommandBatcher::Send() {
  std::vector<CommandBatch*> refused;
  for (CommandBatch* batch : unsent_) {
    batch->in_flight = true;
    batch->sent_ms = context_.env.time.slow_ms();
    if (!context_.env.batches.Send(batch->to, BatchPart::kCommands, batch->commands))
      refused.push_back(batch);
    if (batch->commands.capacity() > kKeptBatchBytesMax) std::string().swap(batch->commands);
  }
  unsent_.clear();
  CloseBatches();
  for (CommandBatch* batch : refused) Fail(*batch, Result::kDeclined, kEveryPortion);
}

void CommandBatcher::OnResults(std::string_view bytes) {
  base::Reader in(bytes);
  const CommandBatchHeader header = TakeBatchHeader(in);
  if (header.slot >= batches_.size()) return;
  CommandBatch& batch = batches_[header.slot];
  while (batch.in_flight && batch.serial == header.serial) {
    const std::optional<BatchResult> result = TakeBatchResult(in);
    if (!result) return;
    Take(batch, *result);
  }
}

// Frees the batch after its last result.
void CommandBatcher::Take(CommandBatch& batch, const BatchResult& result) {
  if (result.index >= batch.entries.size()) return;
  CommandBatch::Entry& entry = batch.entries[result.index];
  if (entry.portion == nullptr) return;
  const RunPtr& run = batch.runs[entry.run];
  const bool has_reply =
      result.status == Result::kRan ? !run->batches.rechecks : HasFailed(result.status);
  if (has_reply && result.reply.empty()) return;
  const bool is_vouched = result.status == Result::kVouched;
  if (is_vouched && (!run->batches.uses_replicas || entry.repeats)) return;
  RunPortion& portion = *std::exchange(entry.portion, nullptr);
  if (is_vouched) {
    RepeatOnReplica(run, portion, result);
  } else if (entry.repeats) {
    ++(result.status == Result::kRan ? context_.counts.replica_reads
                                     : context_.counts.missed_replica_reads);
    TakeRepeated(result, *run, portion);
  } else {
    TakeResult(result, *run, portion);
  }
  if (--run->batches.unanswered == 0) OnAllAnswered(run);
  if (--batch.unanswered > 0) return;
  batch.in_flight = false;
  batch.runs.clear();
  batch.entries.clear();
  if (batch.entries.capacity() * sizeof(CommandBatch::Entry) > kKeptBatchBytesMax)
    batch.entries.shrink_to_fit();
  free_.push_back(&batch);
}

void CommandBatcher::Fail(CommandBatch& batch, Result status,
                          base::FunctionRef<bool(const CommandRun&, const RunPortion&)> fails) {
  const Outcome unknown = Outcome::Of(Outcome::Status::kUnknown);
  for (uint32_t index = 0; batch.in_flight && index < batch.entries.size(); ++index) {
    const CommandBatch::Entry entry = batch.entries[index];
    if (entry.portion != nullptr && fails(*batch.runs[entry.run], *entry.portion))
      Take(batch, {.index = index, .status = status, .reply = unknown.reply});
  }
}

// These two index batches_, because a run may open further batches meanwhile.
void CommandBatcher::Abandon(raft::NodeId node) {
  for (size_t slot = 0, end = batches_.size(); slot < end; ++slot) {
    if (batches_[slot].to.node == node) Fail(batches_[slot], Result::kUnknown, kEveryPortion);
  }
}

void CommandBatcher::Tick() {
  if (!free_.empty()) {  // The buffers of a past crowd would displace keys.
    CommandBatch& spare = *free_[++ticks_ % free_.size()];
    std::string().swap(spare.commands);
    spare.entries.shrink_to_fit();
  }
  if (idle()) return;
  for (size_t slot = 0, end = batches_.size(); slot < end; ++slot) {
    CommandBatch& batch = batches_[slot];
    const uint64_t waited_ms = context_.env.time.slow_ms() - batch.sent_ms;
    if (!batch.in_flight || !batch.to.remote() || waited_ms < kFollowLeaderAfterMs) continue;
    Fail(batch, Result::kUnknown, [&](const CommandRun& run, const RunPortion& portion) {
      return waited_ms >= kResultsTimeoutMs ||
             (!run.writes() && context_.env.batches.Locate(portion.partition, false) != batch.to);
    });
  }
}

bool CommandBatcher::Awaits(raft::NodeId node) const {
  return std::ranges::any_of(batches_, [node](const CommandBatch& batch) {
    return batch.in_flight && batch.to.node == node;
  });
}

void CommandBatcher::OnAllAnswered(const RunPtr& run) {
  if (run->needs_one_instant()) {
    const uint64_t elapsed_ms = context_.env.time.monotonic_ms - run->batches.began_ms;
    const auto predates = [elapsed_ms](const RunPortion& portion) {
      return Predates(portion, elapsed_ms);
    };
    if (!std::ranges::all_of(KeepPrefix(*run), predates) && !run->batches.rechecks) {
      // If nothing has changed by then, all values were current between the two rounds.
      run->batches.rechecks = true;
      run->batches.uses_replicas = false;
      ++context_.counts.rechecked_reads;
      return Append(run, BatchWants::kAges);
    }
    ++(run->batches.must_wait ? context_.counts.locking_reads : context_.counts.unlocked_reads);
  } else if (run->batches.lost_read) {
    (void)KeepPrefix(*run);
  }
  const std::span<const RunPortion> portions = run->portions();
  const auto open = std::ranges::find(portions, RunPortion::State::kOpen, &RunPortion::state);
  if (open == portions.end()) return run->EndRound(CommandRun::Way::kBatches);
  const size_t answered = open->unit - portions.front().unit;
  if (run->batches.missed_replica && !run->batches.must_wait)
    return run->EndRound(CommandRun::Way::kBatches);
  if (!run->batches.must_wait) run->Narrow(answered);
  // A transaction would also log the values of the hits that follow a miss.
  if (run->needs_one_instant() && run->CommandOf(*open).Has(kReadsIfFresh))
    run->Narrow(answered > 0 ? 1 : std::min(run->round_units(), kMissesAtOnceMax));
  const bool retries = answered > 0 && !run->batches.must_wait;
  run->EndRound(retries ? CommandRun::Way::kBatches : CommandRun::Way::kWaiting);
}

}  // namespace server
