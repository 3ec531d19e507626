// The error replies for commands that a leader does not admit.
#pragma once

#include <string_view>

#include "server/partition/execution/admission_control.h"
#include "server/partition/execution/errors.h"
#include "server/partition/execution/gate.h"
#include "server/partition/execution/outcome.h"

namespace server {

// Returns an empty string if the command may run, here or elsewhere, now or later.
constexpr std::string_view RefusalText(Admission admission) {
  switch (admission) {
    case Admission::kOutOfMemory:
      return kOutOfMemoryError;
    case Admission::kCheckpointFailed:
      return kCheckpointFailedError;
    case Admission::kFewReplicas:
      return kFewReplicasError;
    case Admission::kReadOnly:
      return kReadOnlyReplicaError;
    case Admission::kDiskError:
      return kDiskFullError;
    case Admission::kYes:
    case Admission::kNoLeader:
    case Admission::kMoved:
    case Admission::kLoading:
      break;
  }
  return {};
}

// For an admission that has a RefusalText.
inline Outcome RefusalOutcome(Admission admission) {
  return Outcome::Of(Outcome::Status::kRefused, RefusalText(admission));
}

// A leader gives up on a gate only if its disk is full.
inline Outcome OutcomeOf(GateFailure failure, bool is_leader) {
  if (failure == GateFailure::kNotExecuted) return Outcome::Of(Outcome::Status::kNotExecuted);
  return Outcome::Of(Outcome::Status::kUnknown, is_leader ? kUnloggedError : kUncertainError);
}

}  // namespace server
