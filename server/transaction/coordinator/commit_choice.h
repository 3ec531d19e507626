// Chooses how the work of a transaction commits (docs/internals/transactions.md).
#pragma once

#include <cstdint>
#include <optional>

#include "server/transaction/coordinator/plan.h"

namespace server {

// Returns nullopt if nothing is written.
std::optional<uint32_t> ChooseDecider(const ByPartition<Work>& work,
                                      const CoordinatorEnvironment& env);

// Whether the decider should prepare together with the other writers, and not commit after them.
//
// That saves a round, and CockroachDB calls it a parallel commit. The price is that the decider
// logs its work in the ledger too, and that a failure takes a further round to withdraw.
bool MayCommitInOneRound(const ByPartition<Work>& work, uint32_t decider,
                         const CoordinatorEnvironment& env);

// Whether another attempt may commit after a step has failed in this way.
bool IsWorthRetrying(Outcome::Status failure);
// Whether the participants may have forgotten the outcome of a commit that was sent then.
bool MayBeForgotten(const IterationTime& sent, const IterationTime& now);

}  // namespace server
