// The rolling faults of Nemesis: one node fails at a time, as under a patient operator.
#include "tests/simulation/cluster/nemesis.h"

namespace sim {

// Clients keep writing meanwhile, so a replica must also return under load.
void Nemesis::AwaitReplicas(Time deadline) {
  const std::string missing = cluster_.WhatDiffers(/*under_load=*/true);
  if (missing.empty()) return Later(Duration(kSecond), [this] { StrikeOneNode(); });
  if (cluster_.now() >= deadline) {
    return cluster_.Violation("a replica does not return: " + missing);
  }
  Later(100 * kMillisecond, [this, deadline] { AwaitReplicas(deadline); });
}

void Nemesis::StrikeOneNode() {
  if (!cluster_.WhatDiffers(/*under_load=*/true).empty()) {
    return AwaitReplicas(cluster_.now() + kReturnsWithin);
  }
  Count(Fault::kRolling);
  NodeMachine& node = AnyNode();
  const Time duration = kSecond + Duration(2 * kSecond);
  switch (plan_.Has("planned") ? 5 : random_.Below(6)) {
    case 0:
      node.Pause(duration);
      break;
    case 1:
      Isolate(node.seat());
      HealLater(duration);
      break;
    case 2:
    case 3:
      node.Kill();
      break;
    default:
      node.Shutdown();
  }
  // A deposed leader finds out only after the fault that it has lost its replica.
  Later(duration + ElectionTimeouts(1), [this] { AwaitReplicas(cluster_.now() + kReturnsWithin); });
}

}  // namespace sim
