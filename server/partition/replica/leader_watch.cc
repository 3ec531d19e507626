#include "server/partition/replica/leader_watch.h"

#include <algorithm>
#include <utility>

#include "server/partition/replica/node_limits.h"

namespace server {
namespace {

constexpr uint64_t kStrandedAfterMs = 5000;  // Longer than an election.

}  // namespace

LeaderWatch::LeaderWatch(HostStatus& status, const PartitionState& state)
    : status_(status), state_(state) {}

void LeaderWatch::Tick(uint64_t monotonic_ms, bool loading_snapshot) {
  const raft::Core& core = state_.core();
  // A non-voter never campaigns, so it would keep naming a dead leader.
  const bool is_led = core.leader() != raft::kNobody && (core.configuration().IsVoter(core.id()) ||
                                                         core.HearsItsLeader(monotonic_ms));
  if (is_led) {
    leaderless_since_ms_ = 0;
  } else if (leaderless_since_ms_ == 0) {
    leaderless_since_ms_ = std::max<uint64_t>(monotonic_ms, 1);
  }
  // A cache must continue soon, and a needless restart from this replica loses nothing.
  const uint64_t patience_ms =
      state_.needs_node_lease() ? 3 * state_.options().raft.election_timeout_ms : kStrandedAfterMs;
  const bool for_long = !is_led && monotonic_ms - leaderless_since_ms_ >= patience_ms;
  if (!is_led && !for_long) return;  // An election may be in progress.
  std::optional<Stranded> stranded;
  if (for_long) stranded = {core.last(), core.configuration()};
  // A snapshot that is being loaded reaches further than the log.
  // And a node whose lease is running out may be fenced soon, so it must not become the heir.
  const bool fading = state_.node_lease_end_ms() < monotonic_ms + kNodeLeaseMs / 2;
  if (for_long && (loading_snapshot || fading)) stranded = {kUnknownPosition, {}};
  if (reported_ && stranded == stranded_) return;
  reported_ = true;
  stranded_ = std::move(stranded);
  status_.owner().OnStranded(status_.host(), stranded_);
}

}  // namespace server
