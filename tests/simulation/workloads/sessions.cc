// The session fuzzer under faults, on keys and channels of its own. Once the faults have ended,
// each of its commands must be answered, and each half-closed connection closed.
#include "tests/simulation/workloads/session_fuzzer.h"
#include "tests/simulation/workloads/workloads.h"

namespace sim {
namespace {

void RunSessions(Stage& stage) {
  SessionFuzzer fuzzer(stage);
  while (stage.phase == Stage::Phase::kFaults) {
    fuzzer.Step();
    stage.Think(stage.random.Percent(80) ? kMillisecond : 500 * kMillisecond);
  }
  stage.AwaitSilence();
  stage.Await(Stage::kSettlesWithin, "sessions", [&] { return fuzzer.Drain(); });
}

}  // namespace

const Workload kSessions = {"sessions", 15, NeedsNothing, RunSessions};

}  // namespace sim
