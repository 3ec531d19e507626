// Takes a plan through the steps of the protocol, and starts again if an attempt is aborted
// (docs/internals/transactions.md). Its pending callbacks keep it alive.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "server/transaction/coordinator/lock_lifetime.h"
#include "server/transaction/coordinator/step_sender.h"

namespace server {

struct TransactionCounts {
  uint64_t committed = 0;
  uint64_t one_round_commits = 0;
  uint64_t retried = 0;
  uint64_t uncertain = 0;
  uint64_t recovered = 0;  // Finished or aborted for a silent coordinator.
  uint64_t combined_runs = 0;
  uint64_t grouped_calls = 0;
  // Reads of several partitions. The second count is a part of the other two.
  uint64_t unlocked_reads = 0;
  uint64_t rechecked_reads = 0;
  uint64_t locking_reads = 0;
  // Proven reads that this node's replica has repeated, or could not repeat.
  uint64_t replica_reads = 0;
  uint64_t missed_replica_reads = 0;
};

// What the transactions of a coordinator share.
struct TransactionContext {
  CoordinatorEnvironment env;
  TransactionId last_id;
  StepSender sender{env};
  TransactionCounts counts = {};
  // After a conflict, transactions lock and prepare in separate steps until this time.
  uint64_t careful_until_ms = 0;
  double usual_ms = 0;  // A moving average of the time until a decision.

  TransactionId NextId() { return {last_id.coordinator, ++last_id.number}; }
  uint64_t NextSeed() { return base::MixBits(last_id.coordinator + ++last_id.number); }
};

struct SpanningCall {
  std::shared_ptr<const PartitionCall> call;
  OnOutcome answer;
  std::shared_ptr<KeyWait> wait = nullptr;                     // For a blocking command.
  std::function<void(uint32_t partition)> on_write = nullptr;  // Optional, for WAIT.
  // Optional. Each transaction that spans partitions adds this call's share of its steps.
  std::shared_ptr<double> steps = nullptr;

  bool has_lost_client() const { return wait && wait->end.load() == KeyWait::End::kGone; }
};

class SpanningTransaction : public std::enable_shared_from_this<SpanningTransaction> {
 public:
  // The plan was made under `map_version`. Under another, the outcome is kMisrouted.
  SpanningTransaction(TransactionContext& context, SpanningCall call, std::shared_ptr<Plan> plan,
                      uint64_t map_version);

  void Attempt();

 private:
  using Replies = StepSender::Replies;

  struct Share {
    uint64_t ticket = 0;
    uint64_t locks_end_ms = 0;  // At the earliest.
    size_t commands = 0;
    std::vector<std::string> replies;
    uint64_t hits = 0;
    uint64_t misses = 0;
  };

  // Why a commit in one round is being withdrawn.
  struct Conditional {
    Replies votes = {};
    std::vector<uint32_t> silent = {};
  };

  // Of all attempts, for CACHE.REPORT SPANNING.
  struct Cost {
    uint64_t began_ms;
    size_t steps = 0;
    std::vector<std::string> prefixes = {};
  };

  void KeepLocksForPrepare(ByPartition<LockRequest>& locks);
  void WatchProgress();
  bool OnSilence(std::vector<uint32_t> silent);
  void Lock(ByPartition<LockRequest> locks, ByPartition<Work> work = {});
  void OnLocked(Replies replies);
  void OnRenewed(Replies replies);
  void Prepare(ByPartition<Work> work);
  PartitionCall PrepareCall(uint32_t partition, Work work);
  PartitionCall CommitCall(Work work);
  void OnPrepared(Replies replies);
  void OnVoted(Replies replies);
  void Withdraw();
  void OnWithdrawn();
  void OnDecided(Replies replies);
  bool MayLoseDecision() const;
  void OnCommitted();
  void OnFinished(Replies replies);
  void OnConfirmed(Replies replies);
  void Conclude(bool all_finished);

  PartitionCall CallTo(uint32_t partition, StepRequest request);
  PartitionCall LockCall(uint32_t partition, StepRequest request);
  void Send(ByPartition<PartitionCall> calls, uint64_t repeat_ms,
            void (SpanningTransaction::*next)(Replies));
  uint64_t LockTtlMs() const { return lifetime_.TtlMs(plan_->is_unbounded(), now_ms()); }
  std::string_view WhyTooLarge(const ByPartition<PartitionCall>& calls) const;
  bool Succeeded(const Replies& replies);
  void KeepReplies(Replies replies);
  void EndWatchesOfReaders();
  void Forget();
  void Abort();
  void Retry();
  void Fail(Outcome outcome, std::span<const uint32_t> partitions = {});
  void Answer(Outcome outcome);
  void AnswerCommitted();
  void CountLookups();
  void ReportCost();
  uint64_t now_ms() const { return context_.env.time.monotonic_ms; }
  uint64_t slow_ms() const { return context_.env.time.slow_ms(); }

  TransactionContext& context_;
  const SpanningCall client_;
  const std::shared_ptr<Plan> plan_;
  const uint64_t map_version_;
  WriteKind write_kind_ = kUnknownWrite;
  // All attempts share it, so a transaction that keeps losing its locks becomes the oldest, and
  // wins. A wrong clock changes only which transaction wins.
  const Rank rank_;
  uint64_t began_slow_ms_;  // Or when its last wait for memory ended.
  int attempts_ = 0;
  uint64_t rounds_ = 0;
  LockLifetime lifetime_;
  bool ended_ = false;  // It has answered, or its plan has regrouped.
  Cost cost_{now_ms()};

  // The current attempt.
  TransactionId id_;
  ByPartition<Share> shares_;
  Replies granted_;                    // While the locks are renewed.
  ByPartition<LockRequest> unlocked_;  // These lock and prepare in one step.
  std::weak_ptr<const StepSender::Round> undecided_round_;
  std::optional<uint32_t> decider_;  // Empty if nothing is written.
  std::vector<uint32_t> prepared_;
  std::optional<Conditional> conditional_;  // Set if it commits in one round.
  ByPartition<PartitionCall> commit_;  // The steps of the round that commits, until it is sent.
  IterationTime commit_sent_;
  base::Reservation reply_memory_;
};

}  // namespace server
