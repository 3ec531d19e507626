// The workloads that run at a memory limit, near one, or with holes in the heap.
#include <algorithm>

#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

constexpr uint64_t kTinyMaxMemory = 400'000;

// What the process's target leaves of the container. The buffers of a node take a part of it.
uint64_t HeapBytesMax(const Machine::Hardware& hardware) {
  return hardware.container_bytes / 100 * kTinyContainerPercent / 16 * 15 - hardware.program_bytes;
}

// Returns 0 if the node does not answer.
uint64_t ReadMemoryFigure(Stage& stage, Seat seat, const std::string& name) {
  const std::string info = Client(stage, seat).Call({"INFO", "memory", "stats"}).text;
  const size_t at = info.find("\n" + name + ":");
  return at == std::string::npos ? 0 : std::stoull(info.substr(at + name.size() + 2));
}

std::string DrawMemoryPolicy(Random& random) {
  constexpr std::array kPolicies = {"noeviction",  "noeviction",  "allkeys-lru",   "allkeys-lhd",
                                    "allkeys-lfu", "allkeys-lrm", "allkeys-random"};
  return kPolicies[random.Below(kPolicies.size())];
}

bool PrepareMemory(Plan& plan, Random& random) {
  if (!plan.keeps_data) return false;
  AllowForBulk(plan);
  if (random.Percent(25)) {
    UseTinyContainer(plan);
  } else {
    plan.settings["maxmemory"] = std::to_string(kTinyMaxMemory);
  }
  plan.settings["maxmemory-policy"] = DrawMemoryPolicy(random);
  plan.keeps_data = plan.settings["maxmemory-policy"] == "noeviction";
  plan.only_evicts = !plan.keeps_data;
  return true;
}

// Writes more than fits, with MSET. An acknowledged one is stored whole, and a refused one not at
// all. Only a policy that evicts may lose keys, and then every node returns to its limit.
class MemoryFiller {
 public:
  explicit MemoryFiller(Stage& stage) : stage_(stage) {}

  void Run() {
    const uint64_t pairs = 60 * std::clamp<uint64_t>(plan_.nodes / plan_.replicas, 1, 2);
    const uint64_t oversized = evicts_ ? stage_.random.Below(2 * pairs) : pairs;
    for (uint64_t pair = 0; pair < pairs && stage_.phase == Stage::Phase::kFaults; ++pair) {
      WritePair(pair, pair == oversized ? std::max<uint64_t>(budget_, 1 << 20) + budget_ / 4
                                        : stage_.random.Below(budget_ / 10));
      stage_.Think(plan_.duration / static_cast<Time>(pairs));
    }
    while (stage_.phase == Stage::Phase::kFaults) stage_.Sleep(100 * kMillisecond);
    for (Seat seat = 1; evicts_ && seat <= plan_.nodes; ++seat) AwaitLimit(seat);
    // The last checks of the run need room.
    for (const std::string& key : large_keys_) client_.Insist({"DEL", key});
  }

 private:
  void WritePair(uint64_t pair, uint64_t bytes) {
    const std::string name = std::to_string(pair);
    const std::string prefix = "memory:" + (plan_.forwards() ? name : "{" + name + "}");
    const Words keys = {prefix + ":small", large_keys_.emplace_back(prefix + ":large")};
    // The old values tell a write that is missing from one that is evicted.
    const Reply first = client_.Call({"MSET", keys[0], "old", keys[1], "old"});
    if (first.text.starts_with("OOM")) stage_.Count("memory: MSET refused");
    if (IsError(first)) return;
    const Reply reply =
        client_.Call({"MSET", keys[0], "new", keys[1], "new" + std::string(bytes, '.')});
    if (OutcomeOf(reply) == linearizability::Outcome::kUnknown) return;
    for (const std::string& key : keys) {
      const std::string value = client_.Insist({"GETRANGE", key, "0", "2"}).text;
      if (value != (IsError(reply) ? "old" : "new") &&
          !(value.empty() && stage_.evictions.MayInclude(key)))
        stage_.Violation(TextOf(Words{"MSET gets", TextOf(reply), "but", key, "holds:", value}));
    }
    stage_.Count(IsError(reply) ? "memory: MSET refused" : "memory: MSET stored");
  }

  void AwaitLimit(Seat seat) {
    stage_.Await(Stage::kSettlesWithin, "node " + std::to_string(seat) + " exceeds its limit", [&] {
      const uint64_t bytes = ReadMemoryFigure(stage_, seat, "used_memory_dataset");
      return bytes <= budget_ + budget_ / 8 ? "" : std::to_string(bytes) + " bytes";
    });
    stage_.Count("memory: keys evicted", ReadMemoryFigure(stage_, seat, "evicted_keys"));
  }

  Stage& stage_;
  const Plan& plan_ = stage_.plan;
  const bool evicts_ = !plan_.keeps_data;
  const uint64_t budget_ =
      plan_.settings.contains("maxmemory") ? kTinyMaxMemory : HeapBytesMax(plan_.hardware);
  Client client_{stage_};
  Words large_keys_;
};

bool PrepareHeavySlot(Plan& plan, Random& random) {
  if (!plan.keeps_data || plan.Has("single") || plan.Has("growth") || plan.partitions > 3)
    return false;
  AllowForBulk(plan);
  // At the lower limit, the tables and indexes of nine partitions may fill the node.
  plan.settings["maxmemory"] = std::to_string(kTinyMaxMemory * random.Between(1, 2));
  plan.settings["maxmemory-policy"] = DrawMemoryPolicy(random);
  return true;
}

// One hash tag takes 60 % of the limit, so it does not fit twice. A split neither evicts a key nor
// refuses a write, unless a node is full even with one copy.
void RunHeavySlot(Stage& stage) {
  constexpr uint64_t kKeys = 60;
  const std::string tag = "{heavy:" + std::to_string(stage.random.Below(1000)) + "}";
  Client client(stage);
  const std::string value(std::stoull(stage.plan.settings.at("maxmemory")) / 100, '.');
  Words keys;
  for (uint64_t number = 0; number < kKeys; ++number) {
    keys.push_back(tag + std::to_string(number));
    client.Insist({"SET", keys.back(), value});
  }
  stage.Sleep(3 * kSecond);  // The nodes announce their sizes.
  const uint64_t partitions = stage.plan.partitions * stage.random.Between(2, 3);
  if (!IsError(client.Insist({"CLUSTER", "PARTITIONS", std::to_string(partitions)})))
    stage.Count("heavy-slot: splits");
  const bool& is_full = stage.evictions.are_justified;
  while (is_full ? stage.phase == Stage::Phase::kFaults : !stage.calm()) {
    const std::string key = "light:" + std::to_string(stage.random.Below(20));
    if (client.Call({"SET", key, "written"}).text.starts_with("OOM") && !is_full)
      stage.Violation("a split below the memory limit refuses a write");
    stage.Think(100 * kMillisecond);
  }
  for (const std::string& key : keys) {
    if (client.Insist({"EXISTS", key}).text != "1" && !(is_full && stage.evictions.MayInclude(key)))
      stage.Violation("a split below the memory limit evicts or loses " + key);
    if (is_full) client.Insist({"DEL", key});  // The last checks of the run need room.
  }
  if (is_full) stage.Count("heavy-slot: runs with a full node");
}

bool PrepareDefragmentation(Plan& plan, Random& /*random*/) {
  plan.settings["activedefrag"] = "yes";
  plan.settings["active-defrag-ignore-bytes"] = "1";
  plan.settings["active-defrag-threshold-lower"] = "1";
  return true;
}

// Holes come and go, so the values of the other workloads keep moving in memory.
void RunDefragmentation(Stage& stage) {
  for (; stage.phase == Stage::Phase::kFaults; stage.Think(500 * kMillisecond)) {
    uint64_t& holes = stage.machine(stage.AnySeat()).faults.fragmented_bytes;
    holes = holes == 0 ? stage.random.Between(100, 1000) << 10 : 0;
  }
  for (Seat seat = 1; seat <= stage.plan.nodes; ++seat) {
    stage.Count("defragmentation: allocations moved",
                ReadMemoryFigure(stage, seat, "active_defrag_hits"));
  }
}

}  // namespace

const Workload kMemory = {"memory", 8, PrepareMemory,
                          [](Stage& stage) { MemoryFiller(stage).Run(); },
                          "moves registers transactions queues defragmentation tiering"};
const Workload kHeavySlot = {"heavy-slot", 5, PrepareHeavySlot, RunHeavySlot,
                             "registers unnoticed defragmentation tiering"};
const Workload kDefragmentation = {"defragmentation", 15, PrepareDefragmentation,
                                   RunDefragmentation};

}  // namespace sim
