#include "server/partition/execution/outcome.h"

#include <algorithm>
#include <cassert>

#include "server/call/replies.h"
#include "server/partition/execution/errors.h"

namespace server {
namespace {

struct UsualError {
  Outcome::Status status;
  std::string_view error;
  bool by_code = false;  // Every error with the same first word has this status.
};

// The first match counts.
constexpr UsualError kUsualErrors[] = {
    {Outcome::Status::kThrottled, kCallThrottledError},
    {Outcome::Status::kNotLeader, kCallRefusedError, true},
    {Outcome::Status::kUnknown, kUncertainError, true},
    {Outcome::Status::kNoLeader, kClusterDownError},
    {Outcome::Status::kNotExecuted, kNotExecutedError},
    {Outcome::Status::kNotExecuted, kAttemptsFailedError},
    {Outcome::Status::kLocked, kLockedError},
    {Outcome::Status::kLocked, kSlowDiskError},
    {Outcome::Status::kUnsupported, kUnknownCallError},
    {Outcome::Status::kRoleChanged, kUnblockedError},
    {Outcome::Status::kUnblocked, kClientUnblockedError},
};

}  // namespace

Outcome Outcome::Of(Status status) {
  const auto* usual = std::ranges::find(kUsualErrors, status, &UsualError::status);
  assert(usual != std::end(kUsualErrors));
  return Of(status, usual->error);
}

Outcome Outcome::Of(Status status, std::string_view error) {
  return {status, commands::ErrorReply(error)};
}

Outcome Outcome::Misrouted() { return Of(Status::kMisrouted, kSlotsMovedError); }

Outcome Outcome::Recognize(std::string reply) {
  Outcome outcome = Replied(std::move(reply));
  if (!outcome.is_error()) return outcome;
  const std::string_view error = std::string_view(outcome.reply).substr(1);
  const auto* usual = std::ranges::find_if(kUsualErrors, [error](const UsualError& each) {
    return error.starts_with(each.by_code ? each.error.substr(0, each.error.find(' ') + 1)
                                          : each.error);
  });
  if (usual != std::end(kUsualErrors)) outcome.status = usual->status;
  return outcome;
}

}  // namespace server
