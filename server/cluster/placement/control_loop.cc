#include "server/cluster/placement/control_loop.h"

#include "server/platform/logging/logging.h"

namespace server {
namespace {

// After this time, the outcome of an edit is learned by reading the registry.
constexpr uint64_t kEditTimeoutMs = 5000;
constexpr size_t kLoggedMax = 1000;

// Each edit is sent whole to every node, so a large cluster collects its changes. The pause is 2 s
// for 200 nodes and 4,096 partitions, and shorter than a round for up to 24 such nodes.
uint64_t EditPauseMs(const Registry& registry) {
  return registry.nodes.size() * registry.placements.size() / 400;
}

}  // namespace

void ControlLoop::Tick(uint64_t now_ms) {
  if (!events_.control_leader()) return RecoverControlGroup(now_ms);
  if (now_ms < edit_deadline_ms_) return;
  const Registry& registry = *sync_.registry();
  const FactCollector::Collected& collected = facts_.Collect(registry, now_ms);
  if (collected.version == idle_facts_version_) return;
  if (registry.revision != target_revision_) target_ = {};
  const Decision decision = Decide(registry, collected.facts, target_);
  target_revision_ = decision.next ? decision.next->revision : registry.revision;
  Log(decision);
  if (decision.next) return Commit(*decision.next, now_ms);
  idle_facts_version_ = collected.version;
}

void ControlLoop::RecoverControlGroup(uint64_t now_ms) {
  const Registry& registry = *sync_.registry();
  const Decision decision =
      DecideWithoutLeader(registry, facts_.Collect(registry, now_ms).facts, self_);
  if (!decision.next || !sync_.Adopt(*decision.next)) return;
  for (const std::string& event : decision.why) {
    logging::Warn("cluster {} has no control group: {}", decision.next->cluster_id, event);
  }
}

void ControlLoop::Log(const Decision& decision) {
  if (logged_.size() > kLoggedMax) logged_.clear();
  for (const std::string& event : decision.why) {
    if (!decision.next && !logged_.insert(event).second) continue;
    logging::Info("cluster {}: {}", sync_.registry()->cluster_id, event);
  }
}

void ControlLoop::Commit(const Registry& next, uint64_t now_ms) {
  edit_deadline_ms_ = now_ms + kEditTimeoutMs;
  std::string text = Encode(next);
  const uint64_t next_edit_ms = now_ms + EditPauseMs(next);
  events_.edit_registry(sync_.registry()->revision, text,
                        [this, alive = lifetime_.token(), text, next_edit_ms](bool ok) {
                          if (!alive) return;
                          edit_deadline_ms_ = next_edit_ms;
                          if (ok) return sync_.OnCommitted(text);
                          target_revision_ =
                              0;  // Another leader's edit may have taken that revision.
                        });
}

RebalanceProgress ControlLoop::Progress(uint64_t now_ms) const {
  const Registry& registry = *sync_.registry();
  const ControlFacts& facts = facts_.Collect(registry, now_ms).facts;
  if (events_.control_leader()) return ProgressOf(registry, facts, target_);
  if (estimate_revision_ != registry.revision && now_ms >= estimate_kept_until_ms_) {
    estimate_ = {};
    estimate_revision_ = registry.revision;
    // Placing a large cluster blocks the thread, so INFO must not do it for each revision.
    estimate_kept_until_ms_ = now_ms + 10 * EditPauseMs(registry);
  }
  return ProgressOf(registry, facts, estimate_);
}

}  // namespace server
