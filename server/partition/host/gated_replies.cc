#include "server/partition/host/gated_replies.h"

#include <cassert>
#include <utility>

#include "server/partition/execution/refusals.h"

namespace server {
namespace {

// Distinguishes the waiter tokens of held replies from connection numbers.
constexpr uint64_t kHeldBit = uint64_t{1} << 63;

}  // namespace

GatedReplies::GatedReplies(HostStatus& status, Partition& partition)
    : status_(status), partition_(partition) {}

void GatedReplies::AnswerWhenOpen(const Gate& gate, Outcome outcome, OnOutcome answer) {
  if (partition_.IsOpen(gate)) return answer(std::move(outcome));
  status_.set_quiet(false);
  const uint64_t token = kHeldBit | ++last_held_;
  partition_.gates().AddWaiter(gate, token);
  held_.emplace(token, Held{gate, std::move(outcome), std::move(answer)});
}

void GatedReplies::AddConnectionWaiter(const Gate& gate, uint64_t connection) {
  assert((connection & kHeldBit) == 0);
  status_.set_quiet(false);
  partition_.gates().AddWaiter(gate, connection);
}

void GatedReplies::ServeWaiters() {
  std::vector<uint64_t> tokens;
  std::swap(tokens, ready_);
  tokens.clear();
  partition_.gates().TakeReady(tokens);
  std::vector<uint64_t> connections;
  for (const uint64_t token : tokens) {
    if ((token & kHeldBit) == 0) {
      connections.push_back(token);
    } else if (const auto found = held_.find(token); found != held_.end()) {
      Held held = std::move(found->second);
      held_.erase(found);
      held.answer(std::move(held.outcome));
    }
  }
  if (!connections.empty()) status_.owner().OnReady(connections);
  std::swap(tokens, ready_);
}

void GatedReplies::OnGatesFailed(raft::Index above, GateFailure failure) {
  const Outcome outcome = OutcomeOf(failure, partition_.state().IsLeader());
  std::vector<OnOutcome> failed;
  std::erase_if(held_, [&](auto& entry) {
    if (!entry.second.gate.FailsAbove(above)) return false;  // Its waiter stays as well.
    failed.push_back(std::move(entry.second.answer));
    return true;
  });
  for (const auto& answer : failed) answer(outcome);
  status_.owner().OnGatesFailed(status_.host(), above, failure);
}

void GatedReplies::FailAll() {
  for (const auto& [token, held] : std::exchange(held_, {})) {
    held.answer(Outcome::Of(Outcome::Status::kUnknown));
  }
}

}  // namespace server
