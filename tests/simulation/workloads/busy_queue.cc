// A worker passes the jobs of a long queue through a second list with LMOVE, while their slot
// moves. No job is lost or doubled.
#include <algorithm>

#include "discovery/slots.h"
#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

constexpr size_t kBusyQueueJobs = 3000;
constexpr size_t kBusyJobBytes = 60;

bool PrepareBusyQueue(Plan& plan, Random& random) {
  if (plan.Has("single") || !plan.keeps_data) return false;
  AllowForBulk(plan);
  plan.limits.slot_slice_bytes = random.Between(700, 1500);
  return true;
}

void RunBusyQueue(Stage& stage) {
  const std::string waiting = "{busy}:waiting";
  const std::string taken = "{busy}:taken";
  Words jobs;
  while (jobs.size() < kBusyQueueJobs)
    jobs.push_back(std::to_string(1000 + jobs.size()).append(kBusyJobBytes, '.'));
  // A repetition has no effect. The small keys make a move take many chunks.
  const Words fill = {"EVAL",
                      "if not redis.call('SET', '{busy}:filled', 1, 'NX') then return end "
                      "for i = 1, 2500 do redis.call('SET', '{busy}:' .. i, i) end "
                      "for i = 1, ARGV[1] do redis.call('RPUSH', KEYS[1], 999 + i .. ARGV[2]) end",
                      "1",
                      waiting,
                      std::to_string(kBusyQueueJobs),
                      std::string(kBusyJobBytes, '.')};
  Client client(stage);
  client.Insist(fill);

  Words isolate = {"CLUSTER", "ISOLATE", std::to_string(discovery::SlotOf(waiting))};
  for (int round = 0; round < 2 && stage.phase == Stage::Phase::kFaults; ++round) {
    const uint32_t before = stage.PartitionOf(waiting);
    if (round == 1) isolate.emplace_back("OFF");
    Client(stage).Call(isolate);
    while (stage.PartitionOf(waiting) == before && stage.phase == Stage::Phase::kFaults) {
      const Reply job = client.Call({"LMOVE", waiting, taken, "LEFT", "RIGHT"});
      stage.Think((IsError(job) ? 200 : 20) * kMillisecond);
      client.Call({"LMOVE", taken, waiting, "LEFT", "RIGHT"});
      if (!IsError(job)) stage.Count("busy-queue: jobs");
    }
    if (stage.PartitionOf(waiting) != before) stage.Count("busy-queue: moves");
  }

  stage.AwaitSilence();
  Words left;
  for (const std::string& list : {waiting, taken}) {
    const Reply reply = client.Insist({"LRANGE", list, "0", "-1"});
    for (const Reply& job : reply.elements) left.push_back(job.text);
  }
  std::ranges::sort(left);
  if (left != jobs) stage.Violation("LMOVE loses or doubles jobs: " + std::to_string(left.size()));
}

}  // namespace

const Workload kBusyQueue = {"busy-queue", 4, PrepareBusyQueue, RunBusyQueue,
                             "registers unnoticed defragmentation tiering"};

}  // namespace sim
