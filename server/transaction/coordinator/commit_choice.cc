#include "server/transaction/coordinator/commit_choice.h"

namespace server {

// A decider with much work need not prepare it, and a step on this node needs no message.
std::optional<uint32_t> ChooseDecider(const ByPartition<Work>& work,
                                      const CoordinatorEnvironment& env) {
  constexpr size_t kBytesPerMessage = 64 << 10;
  std::optional<uint32_t> decider;
  size_t saved_max = 0;
  for (const auto& [partition, its] : work) {
    if (!its.writes()) continue;
    const bool is_here = env.leads && env.leads(partition);
    const size_t saved = its.bytes() / kBytesPerMessage + (is_here ? 1 : 0);
    if (decider && saved <= saved_max) continue;
    decider = partition;
    saved_max = saved;
  }
  return decider;
}

bool MayCommitInOneRound(const ByPartition<Work>& work, uint32_t decider,
                         const CoordinatorEnvironment& env) {
  constexpr size_t kDeciderBytesMax = 1 << 20;  // A round costs less than a larger ledger record.
  if (work.at(decider).bytes() > kDeciderBytesMax) return false;
  size_t writers = 0;
  for (const auto& [partition, its] : work) {
    if (!its.writes()) continue;
    // Each prepared record is a part of the decision, so none may be lost.
    if (env.may_restart_empty && env.may_restart_empty(partition)) return false;
    ++writers;
  }
  return writers > 1;
}

bool IsWorthRetrying(Outcome::Status failure) {
  return failure == Outcome::Status::kNotExecuted || failure == Outcome::Status::kUnknown ||
         failure == Outcome::Status::kNotLeader;
}

// The larger of both clocks counts, because the monotonic one may stop while a machine is
// suspended.
bool MayBeForgotten(const IterationTime& sent, const IterationTime& now) {
  constexpr int64_t kSafeMs = kOutcomeKeptMs / 3;
  return now.monotonic_ms - sent.monotonic_ms > kSafeMs || now.wall_ms - sent.wall_ms > kSafeMs;
}

}  // namespace server
