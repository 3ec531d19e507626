#include "server/partition/replica/verifier.h"

#include <algorithm>
#include <utility>

#include "server/partition/execution/partition.h"

namespace server {

size_t Verification::mismatches() const {
  size_t count = 0;
  for (const Verification::Replica& replica : replicas) count += replica.differing.size();
  return count;
}

size_t Verification::ranges_checked() const {
  size_t count = 0;
  for (const Verification::Replica& replica : replicas) {
    if (replica.state != Verification::Replica::State::kSilent) count += marker.ranges;
  }
  return count;
}

Verifier::Verifier(Partition& partition, raft::NodeId self, Send send)
    : partition_(partition), state_(partition.state()), self_(self), send_(std::move(send)) {}

bool Verifier::digesting() const { return partition_.digests().task() != nullptr; }

void Verifier::Start(const DigestMarker& marker, Done done) {
  Verification refused;
  refused.marker = marker;
  if (pass_) {
    refused.error = "a pass is under way";
    return done(refused);
  }
  const std::optional<raft::Position> at = partition_.digests().Mark(marker);
  if (!at) {
    refused.error = "this node does not lead the partition now";
    return done(refused);
  }
  Pass& pass = pass_.emplace(Pass());
  pass.done = std::move(done);
  pass.term = state_.term();
  pass.began_ms = state_.monotonic_ms();
  pass.outcome.marker = marker;
  pass.outcome.at = *at;
  const raft::Configuration& members = state_.core().configuration();
  for (const auto* list : {&members.voters, &members.outgoing, &members.learners}) {
    for (const raft::NodeId node : *list) {
      const bool known =
          node == self_ ||
          std::any_of(pass.outcome.replicas.begin(), pass.outcome.replicas.end(),
                      [&](const Verification::Replica& other) { return other.node == node; });
      if (!known) pass.outcome.replicas.push_back({.node = node, .state = {}, .differing = {}});
    }
  }
  pass.reports.resize(pass.outcome.replicas.size());
}

void Verifier::Advance(size_t cost_max) {
  DigestTask* task = partition_.digests().task();
  if (task == nullptr) return;
  if (!task->ended()) task->Step(cost_max, state_.monotonic_ms());
  if (!task->ended()) return;
  const raft::NodeId asker = task->marker().asker;
  DigestReport report = task->Report();
  partition_.digests().DropTask();
  if (asker == self_) return OnReport(self_, std::move(report));
  send_(asker, report.Encode());
}

void Verifier::OnReport(raft::NodeId from, std::string_view bytes) {
  std::optional<DigestReport> report = DigestReport::Decode(bytes);
  if (report && from != self_) OnReport(from, std::move(*report));
}

// Late reports and reports of earlier passes are ignored.
void Verifier::OnReport(raft::NodeId from, DigestReport report) {
  if (!pass_ || report.id != pass_->outcome.marker.id) return;
  if (!report.lost && report.ranges.size() != pass_->outcome.marker.ranges) return;
  // Raft guarantees that all replicas find a marker at the same log position.
  if (report.at != pass_->outcome.at) return Fail("replicas found the marker at different indexes");
  if (report.lost) {
    pass_->outcome.lost = true;
    return Fail(
        "too much was flushed meanwhile, a value on disk is damaged, or a node lacks the memory "
        "for a long element");
  }
  if (from == self_) {
    pass_->own = std::move(report);
    pass_->own_ended_ms = state_.monotonic_ms();
    return EndIfComplete();
  }
  for (size_t i = 0; i < pass_->reports.size(); ++i) {
    if (pass_->outcome.replicas[i].node != from) continue;
    pass_->reports[i] = std::move(report);
    break;
  }
  EndIfComplete();
}

void Verifier::EndIfComplete() {
  const bool complete =
      pass_->own && std::all_of(pass_->reports.begin(), pass_->reports.end(),
                                [](const auto& report) { return report.has_value(); });
  if (complete) Compare();
}

void Verifier::Compare() {
  const DigestReport& own = *pass_->own;
  for (const storage::KeyspaceDigest& range : own.ranges) pass_->outcome.keys += range.keys;
  for (size_t i = 0; i < pass_->reports.size(); ++i) {
    Verification::Replica& replica = pass_->outcome.replicas[i];
    if (!pass_->reports[i]) {
      replica.state = Verification::Replica::State::kSilent;
      continue;
    }
    for (uint32_t range = 0; range < own.ranges.size(); ++range) {
      if (own.ranges[range] != pass_->reports[i]->ranges[range]) replica.differing.push_back(range);
    }
    replica.state = replica.differing.empty() ? Verification::Replica::State::kEqual
                                              : Verification::Replica::State::kDiffers;
  }
  End();
}

void Verifier::Tick(uint64_t monotonic_ms) {
  if (!pass_) return;
  // A later leader may replace the marker by an entry of its own.
  if (!state_.IsLeader() || state_.term() != pass_->term) {
    return Fail("leadership moved meanwhile");
  }
  if (!pass_->own) {
    // Another marker or a keyspace replacement may have dropped the task.
    const DigestTask* task = partition_.digests().task();
    if (task == nullptr || task->marker() != pass_->outcome.marker) {
      Fail("the keyspace was replaced meanwhile");
    }
    return;
  }
  const uint64_t walked_ms = pass_->own_ended_ms - pass_->began_ms;
  const uint64_t waited_ms = monotonic_ms - pass_->own_ended_ms;
  const bool in_vain = waited_ms >= kAbsenceMs && !MayStillAnswer();
  if (in_vain || waited_ms >= kReportTimeoutMs + walked_ms) Compare();
}

// Whether a follower has the marker in its log and has not reported yet.
bool Verifier::MayStillAnswer() const {
  const std::vector<raft::Progress>& followers = state_.core().followers();
  return std::any_of(followers.begin(), followers.end(), [&](const raft::Progress& follower) {
    if (follower.match < pass_->outcome.at.index) return false;
    for (size_t i = 0; i < pass_->reports.size(); ++i) {
      if (pass_->outcome.replicas[i].node == follower.id) return !pass_->reports[i];
    }
    return false;
  });
}

void Verifier::Abandon() {
  if (pass_) Fail("the replica was closed meanwhile");
}

void Verifier::Fail(const std::string& error) {
  pass_->outcome.error = error;
  End();
}

void Verifier::End() {
  Pass ended = std::move(*pass_);
  pass_.reset();
  ended.outcome.duration_ms = state_.monotonic_ms() - ended.began_ms;
  ended.done(ended.outcome);
}

}  // namespace server
