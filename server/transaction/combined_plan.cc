#include "server/transaction/combined_plan.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/parse_number.h"
#include "server/call/key_positions.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"

namespace server {
namespace {

// A transaction cannot stop halfway, so its reads are measured first.
constexpr size_t kCombinedReplyBytesMax = 16 << 20;

void AddToProbe(const Command& read, int database, std::string_view key, LockRequest& lock) {
  if (lock.probes.empty() || lock.probes.back().database != database)
    lock.probes.push_back({database, {std::string(commands::kKeySizes.name)}});
  std::vector<std::string>& args = lock.probes.back().args;
  args.emplace_back(key);
  args.emplace_back((read.flags & kFast) != 0 ? "string" : "any");
}

// Whether the command replies OK whatever its keys hold. Its client then need not wait until the
// transaction has finished everywhere.
bool RepliesOk(const Command& command, std::span<const std::string_view> args) {
  if (command.Has(kBlindWrite)) return args.size() % 2 == 1;
  if (command.verb() != Verb::kSetString) return false;
  if (args.size() != 5) return args.size() == 3;
  const bool has_ttl =
      base::EqualsIgnoreCase(args[3], "ex") || base::EqualsIgnoreCase(args[3], "px");
  const std::optional<int64_t> ttl = commands::ParseInteger(args[4]);
  return has_ttl && ttl && *ttl > 0 && *ttl <= INT32_MAX;
}

size_t MeasuredBytes(const ByPartition<StepReply>& granted) {
  size_t bytes = 0;
  for (const auto& [partition, reply] : granted) {
    for (const std::string_view size : reply.replies) {
      if (size.size() > 3)
        bytes += base::ParseNumber<size_t>(size.substr(1, size.size() - 3)).value_or(0);
    }
  }
  return bytes;
}

}  // namespace

template <typename Visit>
void CombinedPlan::ForEachOpenPiece(const Visit& visit) const {
  for (const RunPtr& run : runs_) {
    for (CommandRun::Piece& piece : run->pieces()) {
      if (piece.state == CommandRun::Piece::State::kOpen) visit(*run, piece);
    }
  }
}

// No refusal applies to these rows. OnLocked decides for each command instead.
std::shared_ptr<const PartitionCall> CombinedPlan::Describe() const {
  const CommandRun& first = *runs_[0];
  PartitionCall call =
      PeerCallOf(first.writes() ? commands::kTransactionWrite : commands::kTransactionRead, {});
  call.touches = first.options.touches;
  if (runs_.size() == 1) {
    call.client = first.options.client;
    call.tracker = first.options.tracker;
  }
  return std::make_shared<const PartitionCall>(std::move(call));
}

ByPartition<LockRequest> CombinedPlan::Begin() {
  const CommandRun& first = *runs_[0];
  const bool may_shrink =
      runs_.size() > 1 ||
      (first.round_commands() > 1 && first.options.order != CommandRun::Options::Order::kAtomic);
  ByPartition<LockRequest> locks;
  ForEachOpenPiece([&](CommandRun& run, const CommandRun::Piece& piece) {
    const Command& command = run.CommandOf(piece);
    LockRequest& lock = locks[piece.partition];
    (void)ForEachKey(command, run.Read(piece).args, [&](std::string_view key) {
      if (measures_ && may_shrink && (command.flags & kWrite) == 0)
        AddToProbe(command, run.commands()[piece.command].database, key, lock);
      std::vector<std::string>& keys = lock.claim.keys;
      if (keys.empty() || keys.back() != key) keys.emplace_back(key);  // A hot key repeats.
    });
  });
  return locks;
}

bool CombinedPlan::only_writes() const {
  bool writes = true;
  ForEachOpenPiece([&](const CommandRun& run, const CommandRun::Piece& piece) {
    writes = writes && (run.CommandOf(piece).flags & kWrite) != 0;
  });
  return writes;
}

Plan::Next CombinedPlan::OnLocked(ByPartition<StepReply> granted) {
  replies_too_large_ = MeasuredBytes(granted) > kCombinedReplyBytesMax;
  if (replies_too_large_) return {.error = kTooLargeToSpanError};
  for (const auto& each : granted) {
    const std::string& refusal = each.second.error;
    if (refusal.empty()) continue;
    for (const RunPtr& run : runs_) {
      const auto is_refused = [&](const CommandRun::Piece& piece) {
        return piece.partition == each.first && RefusalApplies(refusal, run->CommandOf(piece));
      };
      run->FailWhere(is_refused, commands::ErrorReply(refusal));
      run->PostponeBehindFailure();
    }
  }
  Next next;
  ForEachOpenPiece([&](CommandRun& run, const CommandRun::Piece& piece) {
    Work& work = next.work[piece.partition];
    const std::vector<std::string_view>& args = run.Read(piece).args;
    needs_replies_ = needs_replies_ || !RepliesOk(run.CommandOf(piece), args);
    work.resp_version = run.options.resp_version;
    work.commands.push_back({run.commands()[piece.command].database, {args.begin(), args.end()}});
  });
  return next;
}

void CombinedPlan::OnFailed(std::optional<uint32_t> partition) {
  failed_ = true;
  failed_partition_ = partition;
}

bool CombinedPlan::Regroup(std::span<const uint32_t> silent) {
  const auto is_silent = [silent](const CommandRun::Piece& piece) {
    return std::ranges::binary_search(silent, piece.partition);
  };
  std::vector<RunPtr> stuck;
  std::vector<RunPtr> free;
  for (const RunPtr& run : runs_)
    (std::ranges::any_of(run->pieces(), is_silent) ? stuck : free).push_back(run);
  if (stuck.empty() || free.empty()) return false;
  runs_.clear();
  restart_(std::move(free));
  restart_(std::move(stuck));
  return true;
}

std::string CombinedPlan::Reply(ByPartition<std::vector<std::string>> replies) {
  committed_ = true;
  const std::string ok = commands::OkReply();
  const std::string lost = commands::ErrorReply(kReplyLostError);
  ByPartition<size_t> used;
  ForEachOpenPiece([&](CommandRun& run, CommandRun::Piece& piece) {
    const std::string& reply =
        needs_replies_ ? replies[piece.partition].at(used[piece.partition]++) : ok;
    run.SetReply(piece, CommandRun::Piece::State::kRan, reply.empty() ? lost : reply);
  });
  return ok;
}

void CombinedPlan::End(const Outcome& outcome) {
  for (const RunPtr& run : runs_) {
    if (failed_) {
      EndUnexecuted(*run, outcome);
      continue;
    }
    if (!committed_) run->FailWhere([](const CommandRun::Piece&) { return true; }, outcome.reply);
    run->EndRound(CommandRun::Way::kBatches);
  }
}

void CombinedPlan::EndUnexecuted(CommandRun& run, const Outcome& error) const {
  const auto is_affected = [this](const CommandRun::Piece& piece) {
    return !failed_partition_ || piece.partition == *failed_partition_;
  };
  if (!std::ranges::any_of(run.pieces(), is_affected)) return run.EndRound(run.way());
  // Unless a partition is down, another client's commands may be the cause.
  if (runs_.size() > 1 && error.status != Outcome::Status::kNoLeader)
    return run.EndRound(CommandRun::Way::kAlone);
  replies_too_large_ ? run.Narrow(run.round_commands() / 2)
                     : run.FailWhere(is_affected, error.reply);
  run.EndRound(run.way());
}

}  // namespace server
