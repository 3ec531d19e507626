#include "server/transaction/pipelines/combined_plan.h"

#include <algorithm>
#include <map>
#include <utility>

#include "server/call/key_positions.h"
#include "server/call/peer_commands.h"
#include "server/call/replies.h"
#include "server/call/replies_ok.h"
#include "server/partition/execution/refusals.h"
#include "server/transaction/coordinator/reply_probes.h"

namespace server {
namespace {

bool MayServeBlocked(const Command& command) { return command.Has(kGrows); }
bool MayTakeAway(const Command& command) {
  return command.Has(kWrite) && (!command.Has(kGrows) || command.verb() == Verb::kListMove);
}

}  // namespace

template <typename Visit>
void CombinedPlan::ForEachOpenPortion(const Visit& visit) const {
  for (const RunPtr& run : runs_) {
    for (CommandRun::Portion& portion : run->portions()) {
      if (portion.state == CommandRun::Portion::State::kOpen) visit(*run, portion);
    }
  }
}

// No refusal applies to these rows. OnLocked decides for each command instead.
std::shared_ptr<const PartitionCall> CombinedPlan::Describe() const {
  const CommandRun& first = *runs_[0];
  PartitionCall call =
      PeerCallOf(first.writes() ? commands::kTransactionWrite : commands::kTransactionRead, {});
  if (runs_.size() == 1) call.caller = first.options.caller;
  call.caller.touches = first.options.caller.touches;
  return std::make_shared<const PartitionCall>(std::move(call));
}

std::vector<WriteKind> CombinedPlan::FindWriteKinds() const {
  std::vector<WriteKind> kinds;
  ForEachOpenPortion([&](CommandRun& run, const CommandRun::Portion& portion) {
    const Command& command = run.CommandOf(portion);
    if (!command.Has(kWrite)) return;
    const WriteKind kind = KindOf(command, run.Read(portion).args);
    if (kinds.empty() || kinds.back() != kind) kinds.push_back(kind);
  });
  std::ranges::sort(kinds);
  kinds.erase(std::ranges::unique(kinds).begin(), kinds.end());
  return kinds;
}

WriteKind CombinedPlan::FindWriteKind(const PartitionCall& /*call*/) const {
  return KindOfTransaction(FindWriteKinds());
}

ByPartition<LockRequest> CombinedPlan::Begin() {
  ByPartition<LockRequest> locks;
  only_writes_ = true;
  ForEachOpenPortion([&](CommandRun& run, const CommandRun::Portion& portion) {
    const Command& command = run.CommandOf(portion);
    only_writes_ = only_writes_ && command.Has(kWrite);
    std::vector<std::string>& keys = locks[portion.partition].claim.keys;
    (void)ForEachKey(command, run.Read(portion).args, [&keys](std::string_view key) {
      if (keys.empty() || keys.back() != key) keys.emplace_back(key);  // A hot key repeats.
    });
  });
  const CommandRun& first = *runs_[0];
  const bool is_one_unit = runs_.size() == 1 && first.round_units() == 1;
  if (!is_one_unit || first.writes()) AddReplyProbes(locks);
  if (!is_one_unit) AddWaitProbes(locks);

  granted_.clear();
  later_locks_.clear();
  ByPartition<LockRequest> doubtful;
  for (const uint32_t partition : context_.down) doubtful.insert(locks.extract(partition));
  if (!doubtful.empty()) later_locks_ = std::exchange(locks, std::move(doubtful));
  const auto has_probes = [](const auto& each) { return !each.second.probes.empty(); };
  only_writes_ = only_writes_ && later_locks_.empty() && std::ranges::none_of(locks, has_probes);
  return locks;
}

void CombinedPlan::AddReplyProbes(ByPartition<LockRequest>& locks) const {
  ForEachOpenPortion([&](CommandRun& run, const CommandRun::Portion& portion) {
    AddReplyProbe(run.CommandOf(portion), run.Read(portion).args,
                  run.commands()[portion.command].database, locks[portion.partition]);
  });
}

void CombinedPlan::AddWaitProbes(ByPartition<LockRequest>& locks) const {
  bool takes_away = false;
  ForEachOpenPortion([&](CommandRun& run, const CommandRun::Portion& portion) {
    takes_away = takes_away || MayTakeAway(run.CommandOf(portion));
  });
  if (!takes_away) return;
  std::map<std::pair<uint32_t, int>, std::vector<std::string>> grown;  // By partition and database.
  ForEachOpenPortion([&](CommandRun& run, const CommandRun::Portion& portion) {
    const Command& command = run.CommandOf(portion);
    if (!MayServeBlocked(command) || RepliesOk(command, run.Read(portion).args)) return;
    std::vector<std::string>& args =
        grown[{portion.partition, run.commands()[portion.command].database}];
    if (args.empty()) args.emplace_back(commands::kAwaitedKeys.name);
    (void)ForEachKey(command, run.Read(portion).args,
                     [&args](std::string_view key) { args.emplace_back(key); });
  });
  for (auto& [where, args] : grown)
    locks[where.first].probes.push_back({where.second, std::move(args)});
}

void CombinedPlan::Refuse(uint32_t partition, std::string_view refusal) {
  for (const RunPtr& run : runs_) {
    const auto is_refused = [&](const CommandRun::Portion& portion) {
      return portion.partition == partition && RefusalApplies(refusal, run->CommandOf(portion));
    };
    run->FailWhere(is_refused, Outcome::Of(Outcome::Status::kRefused, refusal));
    run->PostponeBehindFailure();
  }
}

// Blocked clients are served only after the transaction. So it must not hold both a push and a
// later command that could take the element away, unless they belong to one EXEC.
void CombinedPlan::LetBlockedClientsGoFirst(uint32_t partition) {
  using Grower = std::pair<const CommandRun*, uint32_t>;  // The first unit that grew the key.
  std::map<std::string, Grower, std::less<>> grown;
  ForEachOpenPortion([&](CommandRun& run, const CommandRun::Portion& portion) {
    if (portion.partition != partition) return;
    const Command& command = run.CommandOf(portion);
    bool overtakes = false;
    (void)ForEachKey(command, run.Read(portion).args, [&](std::string_view key) {
      const auto found = grown.find(key);
      overtakes = overtakes || (found != grown.end() && MayTakeAway(command) &&
                                found->second != Grower(&run, portion.unit));
    });
    if (overtakes) return run.PostponeFrom(portion.unit);
    if (MayServeBlocked(command))
      (void)ForEachKey(command, run.Read(portion).args, [&](std::string_view key) {
        grown.emplace(key, Grower(&run, portion.unit));
      });
  });
}

Plan::Next CombinedPlan::OnLocked(ByPartition<StepReply> granted) {
  for (const auto& [partition, reply] : granted) context_.down.erase(partition);
  granted_.merge(granted);
  if (!later_locks_.empty()) return {.locks = std::exchange(later_locks_, {})};
  const size_t bytes = ProbedReplyBytes(granted_);
  replies_too_large_ =
      bytes > kCombinedReplyBytesMax ||
      !base::MayAllocate(context_.memory, base::MemoryUse::kWork, kCoordinatorReplyCopies * bytes);
  if (replies_too_large_) return {.error = kTooLargeToSpanError};
  for (const auto& [partition, reply] : granted_) {
    // A store's reserve may have room for one client's kind of write, though not for their mix.
    if (runs_.size() > 1 && reply.error == kOutOfMemoryError && FindWriteKinds().size() > 1)
      return {.error = kOutOfMemoryError};
  }
  for (const auto& [partition, reply] : granted_) {
    if (!reply.error.empty()) Refuse(partition, reply.error);
  }
  for (const auto& [partition, reply] : granted_) {
    if (std::ranges::count(reply.replies, kIsAwaited) > 0) LetBlockedClientsGoFirst(partition);
  }
  Next next{.reply_bytes = ReplyBytesByPartition(granted_)};
  ForEachOpenPortion([&](CommandRun& run, const CommandRun::Portion& portion) {
    Work& work = next.work[portion.partition];
    const std::vector<std::string_view>& args = run.Read(portion).args;
    needs_replies_ = needs_replies_ || !RepliesOk(run.CommandOf(portion), args);
    work.resp_version = run.options.caller.resp_version;
    work.commands.push_back({run.commands()[portion.command].database, {args.begin(), args.end()}});
  });
  return next;
}

void CombinedPlan::OnFailed(std::span<const uint32_t> partitions) {
  failed_ = true;
  failed_partitions_.assign(partitions.begin(), partitions.end());
}

bool CombinedPlan::Regroup(std::span<const uint32_t> silent) {
  const auto is_silent = [silent](const CommandRun::Portion& portion) {
    return std::ranges::binary_search(silent, portion.partition);
  };
  std::vector<RunPtr> stuck;
  std::vector<RunPtr> free;
  for (const RunPtr& run : runs_)
    (std::ranges::any_of(run->portions(), is_silent) ? stuck : free).push_back(run);
  if (stuck.empty() || free.empty()) return false;
  runs_.clear();
  context_.restart(std::move(free));
  context_.restart(std::move(stuck));
  return true;
}

std::string CombinedPlan::Reply(ByPartition<std::vector<std::string>> replies) {
  committed_ = true;
  const std::string ok = commands::OkReply();
  const std::string lost = commands::ErrorReply(kReplyLostError);
  ByPartition<size_t> used;
  ForEachOpenPortion([&](CommandRun& run, CommandRun::Portion& portion) {
    const std::string& reply =
        needs_replies_ ? replies[portion.partition].at(used[portion.partition]++) : ok;
    run.SetReply(portion, reply.empty() ? lost : reply);
  });
  return ok;
}

void CombinedPlan::End(const Outcome& outcome) {
  if (outcome.status == Outcome::Status::kNoLeader)
    context_.down.insert(failed_partitions_.begin(), failed_partitions_.end());
  for (const RunPtr& run : runs_) {
    if (failed_) {
      EndUnexecuted(*run, outcome);
      continue;
    }
    if (!committed_) run->FailWhere([](const CommandRun::Portion&) { return true; }, outcome);
    // A run that has given way to others entirely goes alone, so that it cannot starve.
    const bool gave_way = run->portions().front().state == CommandRun::Portion::State::kPostponed;
    run->EndRound(gave_way ? CommandRun::Way::kAlone : CommandRun::Way::kBatches);
  }
}

void CombinedPlan::EndUnexecuted(CommandRun& run, const Outcome& error) const {
  const auto is_affected = [this](const CommandRun::Portion& portion) {
    return failed_partitions_.empty() ||
           std::ranges::binary_search(failed_partitions_, portion.partition);
  };
  if (error.status == Outcome::Status::kMisrouted ||
      !std::ranges::any_of(run.portions(), is_affected))
    return run.EndRound(run.way());
  // Unless a partition is down, another client's commands may be the cause.
  if (runs_.size() > 1 && error.status != Outcome::Status::kNoLeader)
    return run.EndRound(CommandRun::Way::kAlone);
  if (replies_too_large_ && run.round_units() == 1) {
    run.Separate(run.portions().front().unit);
    return run.EndRound(run.way());
  }
  // A refusal may be meant for one command only, which halving finds.
  const bool narrows = replies_too_large_ || (error.status == Outcome::Status::kRefused &&
                                              !failed_partitions_.empty() && run.round_units() > 1);
  narrows ? run.Narrow(run.round_units() / 2) : run.FailWhere(is_affected, error);
  run.EndRound(run.way());
}

}  // namespace server
