// The values of the other workloads keep leaving memory and returning, on each node by itself.
#include <array>

#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

bool PrepareTiering(Plan& plan, Random& random) {
  plan.settings["tiering"] = random.Percent(60) ? "yes" : "followers";
  plan.settings["enable-debug-command"] = "yes";
  return true;
}

void RunTiering(Stage& stage) {
  constexpr std::array kModes = {"no", "followers", "yes", "yes"};
  // At a memory limit, the data would not fit without the disk.
  const bool changes_mode = !stage.plan.Has("memory") && stage.random.Percent(30);
  bool has_been_yes = stage.plan.settings.at("tiering") == "yes";
  for (; stage.phase == Stage::Phase::kFaults; stage.Think(300 * kMillisecond)) {
    Client client(stage, stage.AnySeat());
    client.timeout = 300 * kMillisecond;
    if (changes_mode && stage.random.Percent(10)) {
      const std::string mode = kModes[stage.random.Below(kModes.size())];
      has_been_yes = has_been_yes || mode == "yes";
      // With tiering a heavy slot fits twice, and may move. It may not fit in the next mode.
      if (mode == "no" || (mode == "followers" && has_been_yes))
        stage.evictions.are_justified = stage.plan.Has("heavy-slot");
      client.Call({"CONFIG", "SET", "tiering", mode});
    }
    client.Call({"DEBUG", "TIERING", stage.random.Percent(80) ? "FORCE" : "AUTO"});
  }
  for (Seat seat = 1; seat <= stage.plan.nodes; ++seat) {
    const std::string info = Client(stage, seat).Call({"INFO", "tiering"}).text;
    stage.Count("tiering: reads from value files", InfoFigure(info, "tiering_disk_reads"));
    stage.Count("tiering: reads that blocked", InfoFigure(info, "tiering_blocking_reads"));
  }
}

}  // namespace

const Workload kTiering = {"tiering", 15, PrepareTiering, RunTiering};

}  // namespace sim
