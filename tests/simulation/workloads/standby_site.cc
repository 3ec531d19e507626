#include "tests/simulation/workloads/standby_site.h"

#include <array>
#include <string>
#include <utility>

#include "tests/simulation/simulated_disk.h"
#include "tests/simulation/workloads/client.h"

namespace sim {

StandbySite::StandbySite(Stage& stage) : stage_(stage), seats_{stage.plan.nodes + 3} {
  if (!stage.plan.Has("single") && stage.random.Percent(75)) FormCluster();
}

void StandbySite::FormCluster() {
  seats_ = {seats_[0], seats_[0] + 1, seats_[0] + 2};
  std::string seeds;
  for (const Seat seat : seats_) {
    stage_.machine(seat).hardware.changes_address = false;
    seeds += (seeds.empty() ? "" : ",") + stage_.AddressOf(seat).host() + ":" +
             std::to_string(kPeerPort);
  }
  const std::string partitions = DrawPartitions();
  for (const Seat seat : seats_) {
    SettingTexts& settings = stage_.settings(seat);
    settings = {{"cluster-enabled", "yes"}, {"cluster-view", "one-redis"},
                {"partitions", partitions}, {"replication-factor", "3"},
                {"bootstrap-expect", "3"},  {"seeds", seeds}};
    for (const char* name :
         {"cluster-join", "cluster-allow-join", "discovery", "discovery-dns-service", "pod-name"})
      settings[name] = "";
  }
  may_replace_disk_ = true;
  stage_.Count("standby: clusters");
}

std::string StandbySite::DrawPartitions() { return std::to_string(stage_.random.Between(1, 5)); }

void StandbySite::StartStopped() {
  for (const Seat seat : seats_) {
    if (!stage_.machine(seat).running()) stage_.machine(seat).Start();
  }
}

void StandbySite::Shutdown() {
  for (const Seat seat : seats_) stage_.machine(seat).Shutdown();
}

void StandbySite::Disturb() {
  if (seats_.size() > 1 && stage_.random.Percent(30) &&
      !IsError(Client(stage_, AnySeat()).Call({"CLUSTER", "PARTITIONS", DrawPartitions()})))
    stage_.Count("standby: resizes");
  Machine& machine = stage_.machine(AnySeat());
  while (!Strike(static_cast<Fault>(stage_.random.Below(kFaultKinds)), machine)) continue;
  stage_.Count("standby: faults");
  stage_.Think(3 * kSecond);
  machine.Repair();
  for (const Seat seat : seats_) stage_.network.Join(machine.seat(), seat);
  stage_.Await(Stage::kSettlesWithin, "a node of the standby does not stop",
               [&] { return machine.running() && machine.stopping() ? "it runs" : ""; });
  StartStopped();
}

// Without a sync of each write, a power failure may take it back to before it was a standby.
bool StandbySite::Strike(Fault fault, Machine& machine) {
  constexpr std::array<int64_t, 4> kJumpsMs = {3'000, -3'000, 3'600'000, -3'600'000};
  const bool is_cluster = seats_.size() > 1;
  const bool synced = stage_.plan.synced;
  switch (fault) {
    case Fault::kKill:
      machine.Kill();
      return true;
    case Fault::kRestart:
      machine.Shutdown();
      return true;
    case Fault::kPowerLoss:
      if (synced) machine.LosePower();
      return synced;
    case Fault::kPowerLossAll:
      for (const Seat seat : seats_)
        synced ? stage_.machine(seat).LosePower() : stage_.machine(seat).Kill();
      return true;
    case Fault::kCrashAtChange:
      if (synced) machine.disk().LosePowerAfter(stage_.random.Between(1, 20));
      return synced;
    case Fault::kPause:
      machine.Pause(stage_.Between(1, 3 * kSecond));
      return true;
    case Fault::kClockJump:
      machine.clock().set_wall_offset_ms(kJumpsMs[stage_.random.Below(kJumpsMs.size())]);
      return true;
    case Fault::kStuckDisk:
      machine.faults.disk_stuck_until = stage_.now() + stage_.Between(1, 3 * kSecond);
      return true;
    case Fault::kNoSpace:
      machine.disk().faults().no_space_to_create = true;
      return true;
    case Fault::kPartition:
    case Fault::kOneWay:
      for (const Seat seat : seats_) {
        if (seat == machine.seat()) continue;
        stage_.network.Cut(seat, machine.seat());
        if (fault == Fault::kPartition) stage_.network.Cut(machine.seat(), seat);
      }
      return is_cluster;
    case Fault::kBrokenLinks:
      stage_.network.ResetConnections(machine.seat());
      return is_cluster;
    case Fault::kTransfer:
      if (is_cluster) Client(stage_, machine.seat()).Call({"FAILOVER"});
      return is_cluster;
    case Fault::kReplacedDisk:
      if (!std::exchange(may_replace_disk_, false)) return false;
      machine.ReplaceDisk();
      return true;
    default:
      return false;
  }
}

}  // namespace sim
