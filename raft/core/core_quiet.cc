// Fast paths for idle groups. Each replaces Tick, Step and TakeOutput when the only result would be
// a heartbeat or its reply. It either has the same effect as they do, or only advances the clock.
#include <utility>

#include "raft/core/core.h"

namespace raft {

bool Core::LeaderIsDue() const {
  const uint64_t early_ms = options_.heartbeat_interval_ms / 8;  // See TickLeader.
  return transferring() || holds_appends() || now_ms_ + early_ms >= next_heartbeat_ms_ ||
         (attentive_ms_ + early_ms >= quorum_until_ms_ && !IsSoleVoter());
}

std::optional<HeartbeatReply> Core::AnswerQuietly(uint64_t now_ms, NodeId from,
                                                  const Heartbeat& heartbeat) {
  const bool of_our_leader = from != kNobody && from == leader_ && role_ == Role::kFollower;
  const bool says_nothing_new = heartbeat.term == term_ && heartbeat.commit <= commit_;
  if (!started_ || !of_our_leader || !says_nothing_new || HasOutput()) return std::nullopt;
  PassTime(now_ms);
  if (attentive_ms_ >= election_deadline_ms_) return std::nullopt;
  HeardFrom(from);
  return HeartbeatReply{.term = term_, .round = heartbeat.round, .last = log_.last().index};
}

bool Core::TakeQuietly(uint64_t now_ms, NodeId from, const HeartbeatReply& reply) {
  if (role_ != Role::kLeader || reply.term != term_ || HasOutput()) return false;
  PassTime(now_ms);
  if (LeaderIsDue()) return false;
  const Progress* follower = Find(from);
  // A follower that may lack entries needs the full path.
  if (follower == nullptr || follower->state != Progress::State::kReplicate ||
      follower->match != log_.last().index) {
    return false;
  }
  return On(from, reply);
}

bool Core::BeatQuietly(uint64_t now_ms, std::vector<Envelope>& out) {
  if (role_ != Role::kLeader || transferring() || holds_appends() || HasOutput()) return false;
  PassTime(now_ms);
  TickLeader();
  if (role_ != Role::kLeader) return false;  // It lost its majority and stepped down.
  if (rounds_.pending()) SendHeartbeats();
  std::swap(out, pending_.messages);
  pending_.messages.clear();
  return true;
}

bool Core::HearsItsLeader(uint64_t now_ms) const {
  if (role_ != Role::kFollower || leader_ == kNobody || suspected_ || !heard_) return false;
  // Allow half of the slack after which the attentive clock would see a pause.
  const uint64_t beat_ms = options_.heartbeat_interval_ms;
  const uint64_t still_ms = beat_ms + (AttentiveStepMaxMs() - beat_ms) / 2;
  return now_ms < heard_ms_ + still_ms && !WantsTick(now_ms);
}

}  // namespace raft
