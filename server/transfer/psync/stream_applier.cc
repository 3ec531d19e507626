#include "server/transfer/psync/stream_applier.h"

#include <algorithm>
#include <vector>

#include "resp/split_args.h"
#include "server/call/ticks.h"
#include "server/platform/logging/logging.h"
#include "server/transfer/psync/definition_edits.h"
#include "server/transfer/redis/replay_budget.h"
#include "server/transfer/redis/tags_message.h"

namespace server {
namespace {

constexpr uint64_t kRetryApplyMs = 10;
constexpr const char* kMasterDataTooLarge =
    "the data does not fit into memory; give the server more memory, or raise maxmemory-process";

bool ChangesLibraries(const MasterStream::Step& step) {
  return step.command->verb() == Verb::kManageFunctions;
}

}  // namespace

StreamApplier::StreamApplier(Shard& home, const MasterPosition& start,
                             std::function<void()> on_ready)
    : loop_(home.loop()),
      hosts_(home.hosts()),
      services_(home.services()),
      command_stats_(home.command_stats()),
      on_ready_(std::move(on_ready)),
      stream_(start, static_cast<int>(loop_.settings().databases), loop_.state().command_names),
      position_(start),
      retry_(loop_.events(), on_ready_) {}

bool StreamApplier::Apply() {
  PartitionHost* host = hosts_.FindStarted(0);
  if (host == nullptr) return false;  // The log has failed, and the process is stopping.
  Partition& partition = host->partition();
  if (!partition.CanPropose() || partition.admission().disk_full() || partition.state().paused() ||
      WaitsForMemory()) {
    retry_.After(kRetryApplyMs);
    return false;
  }

  while (error_.empty() && PrepareUnit()) {
    for (const MasterStream::Step& step : stream_.unit()) {
      if (error_.empty()) error_ = Run(step, partition);
    }
    unit_ = Unit::kNone;
    position_.offset = stream_.position().offset;
    position_.database = stream_.position().database;
  }
  partition.entry().SetMasterPosition(error_.empty() ? position_.Encode() : "");
  partition.Seal();
  hosts_.Activate(*host);
  return unit_ == Unit::kNone;
}

// Only the master may evict, so the stream can wait only for other work to end. If that takes too
// long, this sets the error.
bool StreamApplier::WaitsForMemory() {
  constexpr size_t kCopies = 3;  // In the keys, the entry and the log.
  constexpr uint64_t kWaitMs = 10'000;
  const size_t bytes = kCopies * (stream_.queued_bytes() + stream_.incomplete_bytes());
  if (stream_.queued_bytes() == 0 ||
      base::Reservation(loop_.state().memory, base::MemoryUse::kUpkeep).Grow(bytes)) {
    memory_deadline_ms_.reset();
    return false;
  }
  if (!memory_deadline_ms_) memory_deadline_ms_ = loop_.monotonic_ms() + kWaitMs;
  if (loop_.monotonic_ms() < *memory_deadline_ms_) return true;
  error_ = kMasterDataTooLarge;
  return false;
}

// Returns true if the stream's unit can run.
bool StreamApplier::PrepareUnit() {
  if (unit_ == Unit::kNone) {
    if (stream_.Next() != MasterStream::Outcome::kUnit) {
      error_ = stream_.error();
      return false;
    }
    unit_ = Unit::kReady;
    if (!stream_.index_commands().empty() || std::ranges::any_of(stream_.unit(), ChangesLibraries))
      ChangeDefinitions();
  }
  if (!definition_error_.empty()) error_ = definition_error_;
  return error_.empty() && unit_ == Unit::kReady;
}

// Definitions are in another Raft group, so they must be durable before the position passes them.
void StreamApplier::ChangeDefinitions() {
  const auto changes = std::make_shared<StreamDefinitions>();
  changes->indexes = stream_.index_commands();
  for (const MasterStream::Step& step : stream_.unit()) {
    if (ChangesLibraries(step)) changes->functions.emplace_back(step.args.begin(), step.args.end());
  }
  unit_ = Unit::kChangingDefinitions;
  const auto done = [this, changes](const std::string& error) {
    for (const std::string& warning : changes->warnings)
      logging::Warn("the master's stream: {}", warning);
    definition_error_ = error;
    unit_ = Unit::kReady;
    on_ready_();
  };
  services_.config.ChangeDefinitions(EditForStream(services_, changes), lifetime_.Guard(done));
}

// Returns an error text, or an empty string.
std::string StreamApplier::Run(const MasterStream::Step& step, Partition& partition) {
  const Command& command = *step.command;
  if (command.verb() == Verb::kPing) {
    const std::vector<std::string_view> tagging = CommandOfTagsMessage(step.args.back());
    if (!tagging.empty()) return Run({CommandOf(tagging), tagging, {}, step.database}, partition);
  }
  loop_.stats().commands.Add();
  if (loop_.state().monitored())
    services_.clients.ShowToMonitors(command, step.args, step.database, "master");

  if (command.handler == nullptr) {
    if (command.verb() == Verb::kConfigureReplica) {
      ack_requested_ = true;  // GETACK is the only form that masters send.
    } else if (command.verb() == Verb::kLoadScript) {
      (void)services_.scripts.engine().Load(step.args[2], base::kUnlimitedMemory);
    } else if (command.verb() == Verb::kFlushScripts) {
      loop_.shared().scripts.library.Forget();
    } else if (command.verb() != Verb::kPing && !ChangesLibraries(step)) {
      return "unexpected command " + std::string(command.name);
    }
    return {};
  }

  reply_.clear();
  resp::Writer writer(reply_, 2);
  const bool is_script = (command.flags & kMayWrite) != 0;
  // The interpreter keeps its budget beyond the command.
  ReplayBudget memory(is_script ? base::kUnlimitedMemory : loop_.state().memory);
  const uint64_t began = ReadTicks();
  partition.execution().ExecuteForMaster({.command = &command,
                                          .args = step.args,
                                          .raw = step.raw,
                                          .database = step.database,
                                          .first_key = {}},
                                         writer, memory.get());
  const std::string_view failure = writer.FailureAt(0);
  command_stats_.OnNested(command, ReadTicks() - began, failure);
  if (memory.refused()) return kMasterDataTooLarge;
  // Masters before Redis 7 may send whole scripts, even those that failed after a write.
  if (failure.empty() || (is_script && ErrorCodeOf(failure) != "NOSCRIPT")) return {};
  std::string error = std::string(command.name) + " failed with ";
  resp::AppendQuoted(reply_.substr(1, std::min<size_t>(reply_.size() - 3, 200)), error);
  return error;
}

}  // namespace server
