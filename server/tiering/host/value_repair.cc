#include "server/tiering/host/value_repair.h"

#include <utility>

#include "server/memory/replica/memory_shortage.h"
#include "storage/tier/keyspace/value_tier.h"

namespace server {
namespace {

// The key may have been written since. If not, the next read starts over.
constexpr uint64_t kRepairMs = 600'000;
constexpr uint64_t kSearchEveryMs = 1000;
constexpr uint64_t kRescueAgainMs = 10'000;
constexpr uint64_t kHandOverEveryMs = 5000;

}  // namespace

void ValueRepair::OnDamage(const storage::Error& error) {
  if (!active())
    status_.owner().Report(status_.host(), /*error=*/true, "has lost a value: " + error.what);
  status_.set_repairs_values(true);
  until_ms_ = state_.monotonic_ms() + kRepairMs;
  HandOver();
}

void ValueRepair::Tick(bool may_load) {
  rescue_.Tick(may_load);
  const uint64_t now_ms = state_.monotonic_ms();
  if (!active() && now_ms - searched_ms_ < kSearchEveryMs) return;
  searched_ms_ = now_ms;
  storage::ValueTier& tier = partition_.keyspace().tier();
  const std::optional<storage::Error> damage = tier.FindDamage();
  const std::string before = std::exchange(found_, damage ? damage->what : "");
  if (damage && before != found_) OnDamage(*damage);
  if (!damage) tier.ForgetFailure();
  if (!damage && active()) status_.Report("has no damaged value any more");
  if (!damage || now_ms >= until_ms_) return End();
  Rescue();
  using Repair = Snapshots::Repair;
  snapshots_.SetRepair(needs_snapshot_ ? Repair::kBySnapshot : Repair::kByItself);
  HandOver();
}

// A pass may miss a key that moves meanwhile, and a peer may have been absent.
void ValueRepair::Rescue() {
  const uint64_t now_ms = state_.monotonic_ms();
  needs_snapshot_ = needs_snapshot_ || rescue_.has_failed();
  if (!rescue_.running() && now_ms >= rescue_at_ms_) rescue_.Begin();
  if (rescue_.running())
    rescue_at_ms_ = now_ms + (rescue_.has_failed() ? kRescueAgainMs : kSearchEveryMs);
}

void ValueRepair::End() {
  until_ms_ = rescue_at_ms_ = 0;
  needs_snapshot_ = false;
  status_.set_repairs_values(false);
  rescue_.Stop();
  snapshots_.SetRepair(Snapshots::Repair::kNone);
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
                          core.IsWithin(follower, raft::kIndexMax) &&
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
