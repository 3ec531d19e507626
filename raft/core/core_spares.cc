// A commit needs only a majority. The followers that made the last one get each entry at once, and
// the others, the spares, get several together. That saves their messages and syncs.
//
// The first entry after each interval goes to all. So a spare that has become faster takes over,
// and a follower that has failed delays one commit by about two intervals.
#include <algorithm>

#include "raft/core/core.h"
#include "raft/core/quorum.h"

namespace raft {

// Call it when a follower has acknowledged entries. It counts on the leader's own write, which
// often finishes just after a follower's.
void Core::ChooseSpares() {
  if (options_.spare_interval_ms == 0) return;
  const Index acknowledged = QuorumValue(configuration(), [&](NodeId id) -> uint64_t {
    if (id == options_.id) return log_.last().index;
    const Progress* follower = Find(id);
    return follower == nullptr ? 0 : follower->match;
  });
  if (acknowledged <= spares_.acknowledged) return;
  spares_.acknowledged = acknowledged;
  if (spares_.unstored == 0 && acknowledged > log_.stored()) {
    spares_.unstored = acknowledged;
    spares_.unstored_ms = now_ms_;
  }
  for (Progress& follower : followers_)
    follower.is_spare = follower.match < acknowledged && configuration().IsVoter(follower.id);
}

// While the leader's disk is slower than the followers', a majority needs the spares instead.
void Core::WatchOwnDisk() {
  constexpr uint64_t kSlowMs = 3;
  if (spares_.unstored == 0) return;
  const uint64_t lag_ms = now_ms_ - spares_.unstored_ms;
  if (lag_ms >= kSlowMs) HurrySpares(std::min(2 * lag_ms, kHurriedMs));
  if (log_.stored() >= spares_.unstored) spares_.unstored = 0;
}

void Core::HurrySpares(uint64_t duration_ms) {
  spares_.hurried_until_ms = std::max(spares_.hurried_until_ms, now_ms_ + duration_ms);
  appends_due_ = appends_due_ || holds_appends();
}

bool Core::Holds(const Progress& follower) const {
  return follower.is_spare && follower.state == Progress::State::kReplicate &&
         follower.next > spares_.sent && follower.next <= log_.last().index;
}

Index Core::LagOf(const Progress& follower) const {
  return (Holds(follower) ? follower.next - 1 : log_.last().index) - follower.match;
}

bool Core::AreSparesOverdue(uint64_t now_ms) const {
  return holds_appends() && now_ms >= spares_.sent_ms + 2 * options_.spare_interval_ms;
}

void Core::SendDueAppends() {
  constexpr size_t kBatchBytes = 32 << 10;  // A larger batch saves next to nothing.
  WatchOwnDisk();
  appends_due_ = false;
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
    const bool waits = Holds(follower);
    spares_.are_owed = spares_.are_owed || waits;
    if (!waits) SendAppends(follower);
  }
}

}  // namespace raft
