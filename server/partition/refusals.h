// What a client is told of a command that its partition's leader does not admit.
#pragma once

#include <string_view>

#include "server/partition/admission_control.h"
#include "server/partition/errors.h"

namespace server {

// Empty where the command may run, or is to run elsewhere or later.
constexpr std::string_view RefusalText(Admission admission) {
  switch (admission) {
    case Admission::kOutOfMemory:
      return kOutOfMemoryError;
    case Admission::kCheckpointFailed:
      return kCheckpointFailedError;
    case Admission::kFewReplicas:
      return kFewReplicasError;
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

}  // namespace server
