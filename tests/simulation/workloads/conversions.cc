// Restarts change the persistence, the profile or the view of a cluster that has data.
// It keeps serving, and keeps its keys (docs/cluster/durability.md).
#include "tests/simulation/workloads/client.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

std::string ConvertedKey(uint64_t number) { return "converted:" + std::to_string(number); }

void CheckConvertedKeys(Stage& stage, uint64_t count, bool may_miss = false) {
  Client client(stage);
  for (uint64_t number = 0; number < count; ++number) {
    const std::string value = TextOf(client.Insist({"GET", ConvertedKey(number)}));
    if (value != "kept" && !(may_miss && value == "nil"))
      stage.Violation("a change of the settings loses " + ConvertedKey(number));
  }
  stage.Count("conversions: keys kept", count);
}

// The nodes begin as planned, but checks and limits must allow for replicas without a log.
void AllowForNoLog(Plan& plan) {
  plan.settings["appendonly"] = plan.logged ? "yes" : "no";
  plan.logged = false;
  plan.settings.erase("wal-memory-size");
  plan.limits.window_bytes = Limits::kNone;
}

bool PrepareRollingConversions(Plan& plan) {
  if (plan.Has("growth") || plan.replicas < 3 || plan.nodes > 4) return false;
  AllowForNoLog(plan);
  return true;
}

SettingTexts DrawConversion(const Plan& plan, Random& random) {
  const char* const other_view = plan.forwards() ? "one-redis" : "redis-cluster";
  return {{"appendonly", random.Percent(50) ? "yes" : "no"},
          {"profile", random.Percent(50) ? "store" : "cache"},
          {"cluster-view", random.Percent(50) ? "forwarding" : other_view}};
}

// The planned restarts apply the new settings to one node after another.
void RunRollingConversions(Stage& stage) {
  Client client(stage);
  uint64_t written = 0;
  while (!stage.calm()) {
    const SettingTexts settings = DrawConversion(stage.plan, stage.random);
    std::map<Seat, uint64_t> unconverted;  // With their incarnations.
    for (const auto& [name, value] : settings) stage.Note("next: " + TextOf(Words{name, value}));
    for (Seat seat = 1; seat <= stage.plan.nodes; ++seat) {
      for (const auto& [name, value] : settings) stage.settings(seat)[name] = value;
      unconverted[seat] = stage.machine(seat).incarnation();
    }
    for (; !unconverted.empty() && !stage.calm(); stage.Think(500 * kMillisecond)) {
      client.Insist({"SET", ConvertedKey(written++), "kept"});
      stage.Count("conversions: nodes", std::erase_if(unconverted, [&](const auto& node) {
                    return stage.machine(node.first).incarnation() != node.second;
                  }));
    }
  }
  CheckConvertedKeys(stage, written);
}

bool PrepareDroppedLog(Plan& plan) {
  if (!plan.logged || plan.Has("growth") || plan.faults.Has(Fault::kRolling)) return false;
  if (plan.Has("healing")) return false;  // A second restart has no log to convert.
  if (plan.replicas < 3 && !plan.Has("single")) return false;  // Such a cache starts empty.
  AllowForNoLog(plan);
  plan.faults = {};
  plan.keeps_data = false;  // The groups restart from their checkpoints.
  return true;
}

// Whether a node starts again while another is still stopping. That one may replace its replicas.
bool DoRestartsOverlap(Stage& stage, const std::map<Seat, uint64_t>& incarnations) {
  for (; !stage.calm(); stage.Sleep(kMillisecond)) {
    bool has_old = false;
    bool has_new = false;
    for (const auto& [seat, incarnation] : incarnations) {
      const Machine& machine = stage.machine(seat);
      (machine.incarnation() == incarnation ? has_old : has_new) |= machine.running();
    }
    if (!has_old || has_new) return has_old;
  }
  return false;
}

// All nodes of a store stop at once, and start without a log.
void RunDroppedLog(Stage& stage) {
  constexpr uint64_t kKeys = 30;
  Client client(stage);
  for (uint64_t number = 0; number < kKeys; ++number)
    client.Insist({"SET", ConvertedKey(number), "kept"});
  const std::string profile = stage.random.Percent(50) ? "store" : "cache";
  std::map<Seat, uint64_t> incarnations;
  for (Seat seat = 1; seat <= stage.plan.nodes; ++seat) {
    incarnations[seat] = stage.machine(seat).incarnation();
    stage.settings(seat).insert({{"appendonly", "no"}, {"profile", profile}});
    stage.random.Percent(50) ? stage.machine(seat).Shutdown() : stage.machine(seat).Kill();
  }
  const bool may_miss = profile == "cache" && DoRestartsOverlap(stage, incarnations);
  stage.AwaitSilence();
  CheckConvertedKeys(stage, kKeys, may_miss);
}

bool PrepareConversions(Plan& plan, Random& random) {
  if (plan.Has("planned")) return PrepareRollingConversions(plan);
  return random.Percent(8) && PrepareDroppedLog(plan);
}

void RunConversions(Stage& stage) {
  stage.plan.Has("planned") ? RunRollingConversions(stage) : RunDroppedLog(stage);
}

}  // namespace

const Workload kConversions = {"conversions", 40, PrepareConversions, RunConversions,
                               "registers transactions queues unnoticed jobs threads"};

}  // namespace sim
