// The values of the other workloads are compressed after each command, on each node by itself.
#include <array>

#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

// Two workloads count on the plain size of their values.
bool PrepareCompression(Plan& plan, Random& /*random*/) {
  if (plan.Has("memory") || plan.Has("heavy-slot")) return false;
  plan.settings["compression"] = "yes";
  plan.settings["enable-debug-command"] = "yes";
  return true;
}

void RunCompression(Stage& stage) {
  constexpr std::array kModes = {"yes", "yes", "auto", "no"};
  // Without compression, a full store would rightly refuse writes.
  const bool changes_mode = stage.random.Percent(30) && !stage.plan.Has("full-nodes");
  for (; stage.phase == Stage::Phase::kFaults; stage.Think(300 * kMillisecond)) {
    Client client(stage, stage.AnySeat());
    client.timeout = 300 * kMillisecond;
    if (changes_mode && stage.random.Percent(10))
      client.Call({"CONFIG", "SET", "compression", kModes[stage.random.Below(kModes.size())]});
    client.Call({"DEBUG", "COMPRESSION", stage.random.Percent(90) ? "FORCE" : "AUTO"});
  }
  for (Seat seat = 1; seat <= stage.plan.nodes; ++seat) {
    const std::string info = Client(stage, seat).Call({"INFO", "compression"}).text;
    stage.Count("compression: values at the end", InfoFigure(info, "compression_keys"));
  }
}

}  // namespace

const Workload kCompression = {"compression", 15, PrepareCompression, RunCompression};

}  // namespace sim
