#include "server/partition/host/value_repair.h"

#include <utility>

#include "server/partition/replica/memory_shortage.h"
#include "storage/keyspace/value_tier.h"

namespace server {
namespace {

// The key may have been written since. If not, the next read starts over.
constexpr uint64_t kRepairMs = 600'000;
constexpr uint64_t kSearchEveryMs = 1000;
constexpr uint64_t kHandOverEveryMs = 5000;

}  // namespace

void ValueRepair::OnDamage(const storage::Error& error) {
  if (!active())
    status_.owner().Report(status_.host(), /*error=*/true, "has lost a value: " + error.what);
  until_ms_ = state_.monotonic_ms() + kRepairMs;
  HandOver();
}

void ValueRepair::Tick() {
  const uint64_t now_ms = state_.monotonic_ms();
  if (!active() && now_ms - searched_ms_ < kSearchEveryMs) return;
  searched_ms_ = now_ms;
  const std::optional<storage::Error> damage = partition_.keyspace().tier().FindDamage();
  const std::string before = std::exchange(found_, damage ? damage->what : "");
  if (damage && before != found_) OnDamage(*damage);
  if (!damage || now_ms >= until_ms_) until_ms_ = 0;
  snapshots_.SetWantsRepair(active());
  if (active()) HandOver();
}

void ValueRepair::HandOver() {
  const uint64_t now_ms = state_.monotonic_ms();
  if (!state_.started() || !state_.IsLeader()) return;
  const raft::Core& core = state_.core();
  if (core.transferring() || core.configuration().joint() ||
      (handed_over_ms_ && now_ms - *handed_over_ms_ < kHandOverEveryMs))
    return;
  const raft::Progress* best = nullptr;
  for (const raft::Progress& follower : core.followers()) {
    const bool may_lead = core.configuration().IsVoter(follower.id) && core.IsActive(follower.id) &&
                          follower.state == raft::Progress::State::kReplicate &&
                          !status_.shortage().IsFollowerShort(follower.id);
    if (may_lead && (best == nullptr || follower.match > best->match)) best = &follower;
  }
  if (best == nullptr) return;
  handed_over_ms_ = now_ms;
  status_.set_quiet(false);
  status_.RequestFlush();
  BeginTransfer(partition_, best->id);
}

}  // namespace server
