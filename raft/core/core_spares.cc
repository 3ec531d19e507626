// A commit needs only a majority. The followers that made the last one get each entry at once, and
// the others, the spares, get several together. That saves their messages and syncs.
//
// The first entry after each interval goes to all. So a spare that has become faster takes over,
// and a follower that has failed delays one commit by about two intervals.
#include <algorithm>

#include "raft/core/core.h"
#include "raft/core/quorum.h"

namespace raft {

// Call it when a follower has acknowledged entries. The leader's own write does not matter, because
// it may finish after all followers'.
void Core::ChooseSpares() {
  if (options_.spare_interval_ms == 0) return;
  const Index acknowledged = QuorumValue(configuration(), [&](NodeId id) -> uint64_t {
    if (id == options_.id) return log_.last().index;
    const Progress* follower = Find(id);
    return follower == nullptr ? 0 : follower->match;
  });
  if (acknowledged <= spares_.acknowledged) return;
  spares_.acknowledged = acknowledged;
  for (Progress& follower : followers_)
    follower.is_spare = follower.match < acknowledged && configuration().IsVoter(follower.id);
}

void Core::HurrySpares() {
  constexpr uint64_t kHurriedMs = 1000;
  spares_.hurried_until_ms = now_ms_ + kHurriedMs;
  appends_due_ = appends_due_ || holds_appends();
}

bool Core::AreSparesOverdue(uint64_t now_ms) const {
  return holds_appends() && now_ms >= spares_.sent_ms + 2 * options_.spare_interval_ms;
}

void Core::SendDueAppends() {
  constexpr size_t kBatchBytes = 32 << 10;  // A larger batch saves next to nothing.
  const bool is_for_all = now_ms_ >= spares_.sent_ms + options_.spare_interval_ms ||
                          spares_.new_bytes >= kBatchBytes || now_ms_ < spares_.hurried_until_ms ||
                          transferring() || ConfigurationChanging();
  if (is_for_all) {
    spares_.sent = log_.last().index;
    spares_.sent_ms = now_ms_;
    spares_.new_bytes = 0;
  }
  spares_.are_owed = false;
  const size_t bytes_max =
      std::min(options_.inflight_bytes_max, options_.catch_up_bytes_max + 2 * uncommitted_bytes_);
  for (Progress& follower : followers_) {
    follower.inflights.set_bytes_max(bytes_max);
    const bool waits = follower.is_spare && follower.state == Progress::State::kReplicate &&
                       follower.next > spares_.sent && follower.next <= log_.last().index;
    spares_.are_owed = spares_.are_owed || waits;
    if (!waits) SendAppends(follower);
  }
}

}  // namespace raft
