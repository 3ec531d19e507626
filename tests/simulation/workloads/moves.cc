// An operator keeps asking any node for another number of partitions, for a slot's own partition,
// for other keys to keep together, or for another replication factor, and does not wait for the
// results. SlotWatch checks the moves.
#include <algorithm>

#include "discovery/slots.h"
#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

bool PrepareMoves(Plan& plan, Random& random) {
  if (plan.Has("single")) return false;
  // With small slices even a few keys take many chunks, and most values count as large.
  if (random.Percent(85))
    plan.limits.slot_slice_bytes = random.Between(8, random.Percent(60) ? 400 : 8000);
  return true;
}

// The patterns cover about half of the other workloads' keys.
Words DrawKeptKeys(Random& random) {
  std::string patterns = "register:" + std::to_string(random.Below(3));
  for (char first = 'a'; first <= 'z'; ++first) {
    if (random.Percent(50)) patterns += {' ', first, '*'};
  }
  return {"CONFIG", "SET", "keep-together", random.Percent(25) ? "no" : patterns};
}

Words DrawResize(const Plan& plan, Random& random, uint64_t partitions_max) {
  if (plan.Has("one-redis") && random.Percent(40)) return DrawKeptKeys(random);
  if (random.Percent(20)) {
    const uint16_t slot = discovery::SlotOf(random.Percent(50) ? "register:0" : "{hard:0}");
    Words command = {"CLUSTER", "ISOLATE", std::to_string(slot)};
    if (random.Percent(50)) command.emplace_back("OFF");
    return command;
  }
  // A cache with three replicas may bring old values back.
  if (random.Percent(15) && !plan.Has("misses")) {
    // The replicas that may be lost or restarting must stay a minority.
    const bool needs_spare = !plan.logged || !plan.damaged.empty() || plan.Has("planned");
    const uint64_t least = needs_spare ? std::max<uint64_t>(3, 2 * plan.damaged.size() + 1) : 1;
    const uint64_t most = std::max(least, std::min<uint64_t>(plan.nodes, 5));
    return {"CLUSTER", "REPLICATION-FACTOR", std::to_string(random.Between(least, most))};
  }
  const uint64_t count = random.Percent(20) ? 1 : random.Between(1, partitions_max);
  return {"CLUSTER", "PARTITIONS", std::to_string(count)};
}

void RunMoves(Stage& stage) {
  const uint64_t partitions_max = stage.random.Between(2, stage.random.Percent(70) ? 5 : 12);
  const Time pause_max = stage.Between(300 * kMillisecond, 4 * kSecond);
  for (stage.Think(pause_max); stage.phase == Stage::Phase::kFaults; stage.Think(pause_max)) {
    const Words command = DrawResize(stage.plan, stage.random, partitions_max);
    const Reply reply = Client(stage).Call(command);
    stage.Note(TextOf(command) + ": " + TextOf(reply));
    if (!IsError(reply)) stage.Count("moves: requests granted");
  }
}

}  // namespace

const Workload kMoves = {"moves", 30, PrepareMoves, RunMoves};

}  // namespace sim
