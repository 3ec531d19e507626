// A node gets another number of threads at each restart. The other workloads and the invariants
// show that its replicas keep their entries and votes.
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

bool PrepareThreadCounts(Plan& plan, Random& /*random*/) { return !plan.Has("single"); }

void RunThreadCounts(Stage& stage) {
  std::map<Seat, uint64_t> incarnations;
  for (; stage.phase == Stage::Phase::kFaults; stage.Think(200 * kMillisecond)) {
    for (Seat seat = 1; seat <= stage.plan.nodes; ++seat) {
      const uint64_t now = stage.machine(seat).incarnation();
      const auto [before, is_first] = incarnations.try_emplace(seat, now);
      if (!is_first && std::exchange(before->second, now) == now) continue;
      if (!is_first) stage.Count("threads: restarts");
      stage.settings(seat)["threads"] = std::to_string(stage.random.Between(1, 4));
    }
  }
}

}  // namespace

const Workload kThreadCounts = {"threads", 30, PrepareThreadCounts, RunThreadCounts};

}  // namespace sim
