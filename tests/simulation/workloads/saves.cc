// A server takes hundreds of checkpoints, of which many fail. Each that succeeds has all writes,
// and a restart finds them.
#include <algorithm>

#include "tests/simulation/memory_store.h"
#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

bool PrepareSaves(Plan& plan, Random& /*random*/) {
  if (!plan.Has("single") || !plan.logged) return false;
  plan.faults = {};  // One process is to take them all.
  plan.duration *= 3;
  plan.settings["stop-writes-on-bgsave-error"] = "no";
  plan.settings["rdb-save"] = "no";
  return true;
}

void RunSaves(Stage& stage) {
  Machine& server = stage.machine(1);
  Client client(stage);
  std::map<std::string, std::string> values;
  const auto is_current = [&](const auto& row) {
    const auto found = values.find(std::get<2>(row.first));
    return found != values.end() && row.second.find(found->second) != std::string::npos;
  };
  server.faults.store_error_percent = stage.random.Between(5, 15);
  for (const Time end = stage.now() + stage.plan.duration - kSecond; stage.now() < end;) {
    const std::string key = "saved:" + std::to_string(stage.random.Below(8));
    values[key] = std::to_string(stage.now()) + " us";
    client.Insist({"SET", key, values[key]});
    const bool has_failed = IsError(client.Call({"SAVE"}));
    stage.Count(has_failed ? "saves: failed" : "saves: checked");
    if (has_failed) continue;
    const MemoryStore::Image* checkpoint = server.store().Find(0);
    if (!checkpoint || std::ranges::count_if(checkpoint->rows, is_current) != std::ssize(values))
      return stage.Violation("SAVE succeeds, but the checkpoint lacks writes");
  }
  server.Kill();
  for (const auto& [key, value] : values) {
    if (client.Insist({"GET", key}).text != value) stage.Violation("a restart changes " + key);
  }
}

}  // namespace

const Workload kSaves = {"saves", 25, PrepareSaves, RunSaves, "defragmentation"};

}  // namespace sim
