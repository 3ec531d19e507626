#include "tests/simulation/cluster/nemesis.h"

#include <algorithm>

#include "tests/simulation/simulated_disk.h"
#include "tests/simulation/workloads/client.h"

namespace sim {
namespace {

constexpr Time kDownMax = 4 * kSecond;
// Two machines differ by at most twice this value, which is within the lease's 10% margin.
constexpr uint64_t kDriftPpmMax = 40'000;

}  // namespace

void Nemesis::Later(Time delay, EventQueue::Work work) {
  cluster_.queue.At(cluster_.now() + delay, [this, work = std::move(work)]() mutable {
    if (!stopped_) work();
  });
}

Time Nemesis::Duration(Time max) {
  const auto limit = static_cast<uint64_t>(random_.Percent(70) ? max / 4 : max);
  return static_cast<Time>(random_.Below(limit) + 1);
}

void Nemesis::Start() {
  if (plan_.faults.Has(Fault::kRolling)) {
    cluster_.Spawn([this] { Roll(); });
    return;
  }
  if (plan_.faults.Has(Fault::kClockDrift)) {
    for (const auto& node : cluster_.nodes()) {
      Count(Fault::kClockDrift);
      node->clock().set_drift_ppm(static_cast<int64_t>(random_.Below(2 * kDriftPpmMax)) -
                                  static_cast<int64_t>(kDriftPpmMax));
    }
  }
  if (!plan_.faults.empty()) Later(Duration(2 * kSecond), [this] { Next(); });
  if (plan_.Has("healing")) Later(Duration(4 * kSecond), [this] { BeginAbsence(); });
  NextStepFault();
}

void Nemesis::Next() {
  Fault fault = Fault::kCount;
  while (fault == Fault::kCount || !plan_.faults.Has(fault)) {
    fault = static_cast<Fault>(random_.Below(kFaultKinds));
  }
  Strike(fault);
  if (random_.Percent(8)) Calm();  // Let the cluster recover occasionally.
  const Time rest = std::max<Time>(0, undisturbed_until_ - cluster_.now());
  Later(rest + Duration(plan_.fault_pause_max), [this] { Next(); });
}

void Nemesis::Strike(Fault fault) {
  AimAtSteps(fault);
  const bool struck =
      StrikeNetwork(fault) || StrikeProcess(fault) || StrikeDisk(fault) || StrikeWork(fault);
  if (struck) Count(fault);
}

void Nemesis::Calm() {
  ++quality_changes_;
  cluster_.network.Heal();
  cluster_.network.set_quality(plan_.network);
}

void Nemesis::Stop() {
  stopped_ = true;
  Note("faults stop");
  Calm();
  cluster_.dns.failing = false;
  for (const auto& node : cluster_.nodes()) node->Repair();
}

void Nemesis::OnEnded(NodeMachine& node) {
  cluster_.After(stopped_ ? kSecond : Duration(kDownMax), [this, &node] {
    if (!node.running() && &node != absent_) node.Start();
  });
}

void Nemesis::Command(NodeMachine& node, const Words& command) {
  cluster_.Spawn([this, &node, command] {
    node.Note(TextOf(command) + ": " + TextOf(Client(cluster_, node.seat()).Call(command)));
  });
}

uint32_t Nemesis::AnyPartition() {
  const server::Registry* registry = cluster_.NewestRegistry();
  return registry == nullptr ? 0 : static_cast<uint32_t>(random_.Below(registry->map.groups()));
}

NodeMachine* Nemesis::AnyLeader(uint32_t& partition) {
  partition = AnyPartition();
  return cluster_.LeaderOf(partition);
}

bool Nemesis::StrikeProcess(Fault fault) {
  NodeMachine& node = AnyNode();
  uint32_t partition = 0;
  switch (fault) {
    case Fault::kKill: {
      NodeMachine* leader = random_.Percent(50) ? AnyLeader(partition) : &node;
      if (leader == nullptr || !leader->running()) return false;
      leader->Kill();
      return true;
    }
    case Fault::kPowerLoss: {
      if (!plan_.synced) {
        DamagedNode().LosePower();  // This may lose data, which only the damaged nodes may do.
        return true;
      }
      NodeMachine* leader = random_.Percent(30) ? AnyLeader(partition) : &node;
      if (leader == nullptr) return false;
      leader->LosePower();
      return true;
    }
    case Fault::kPowerLossAll:
      for (const auto& each : cluster_.nodes()) {
        if (random_.Percent(90)) each->LosePower();
      }
      return true;
    case Fault::kCrashAtChange: {
      const bool may_forget = !plan_.synced;
      NodeMachine& crashes = may_forget ? DamagedNode() : node;
      if (!crashes.running()) return false;
      crashes.disk().LosePowerAfter(random_.Between(1, random_.Percent(50) ? 3 : 40));
      return true;
    }
    case Fault::kRestart:
      if (!node.running()) return false;
      node.Shutdown();
      return true;
    case Fault::kPause: {
      NodeMachine* leader = random_.Percent(60) ? AnyLeader(partition) : &node;
      if (leader == nullptr || !leader->running()) return false;
      const Time duration = Duration(3 * kSecond);
      leader->Pause(duration);
      if (MayCut() && random_.Percent(30)) {
        // After it resumes, it does not learn what happened meanwhile.
        Isolate(leader->seat());
        HealLater(duration + Duration(2 * kSecond));
      }
      return true;
    }
    case Fault::kSlowCpu:
      node.Note("its processor is slow");
      node.faults.cpu_delay_max = Duration(random_.Percent(80) ? 20 * kMillisecond : kSecond);
      Later(Duration(4 * kSecond), [&node] { node.faults.cpu_delay_max = 0; });
      return true;
    case Fault::kClockJump: {
      const int64_t jumps[] = {3'000, -3'000, 3'600'000, -3'600'000, 50, -50, 0};
      node.clock().set_wall_offset_ms(jumps[random_.Below(std::size(jumps))]);
      return true;
    }
    case Fault::kClockDrift:
      node.clock().set_drift_ppm(static_cast<int64_t>(random_.Below(2 * kDriftPpmMax)) -
                                 static_cast<int64_t>(kDriftPpmMax));
      return true;
    default:
      return false;
  }
}

bool Nemesis::StrikeDisk(Fault fault) {
  NodeMachine& node = AnyNode();
  const Time duration = Duration(6 * kSecond);
  switch (fault) {
    case Fault::kSlowDisk:
      node.Note("its disk is slow");
      node.faults.disk_delay_max = static_cast<Time>(random_.Between(10, 400)) * kMillisecond;
      Later(duration, [&node] { node.faults.disk_delay_max = 0; });
      return true;
    case Fault::kStuckDisk:
      node.Note("its disk is stuck");
      node.faults.disk_stuck_until = cluster_.now() + duration;
      return true;
    case Fault::kWriteError:
    case Fault::kSyncError:
    case Fault::kReadError: {
      // These lose replicas, so a majority of each partition must be spared.
      if (plan_.damaged.empty()) return false;
      NodeMachine& victim = DamagedNode();
      victim.Note("awaits a " + std::string(NameOf(fault)));
      DiskFaults& faults = victim.disk().faults();
      if (fault == Fault::kWriteError) faults.write_errors = 1;
      if (fault == Fault::kSyncError) faults.sync_errors = 1;
      if (fault == Fault::kReadError) faults.read_errors = random_.Between(1, 3);
      return true;
    }
    case Fault::kNoSpace:
      node.Note("its disk is full");
      node.disk().faults().no_space_to_create = true;
      node.disk().faults().no_space_to_write = node.disk_damaged && random_.Percent(20);
      Later(duration, [&node] {
        node.disk().faults().no_space_to_create = node.disk().faults().no_space_to_write = false;
      });
      return true;
    case Fault::kStoreError:
      node.Note("its checkpoints will fail");
      node.faults.store_error_percent = 20;
      Later(duration, [&node] { node.faults.store_error_percent = 0; });
      return true;
    case Fault::kReplacedDisk:
      if (plan_.damaged.empty()) return false;
      cluster_.ReplaceDisk(DamagedNode());
      return true;
    case Fault::kBitFlip:
    case Fault::kLostSector:
    case Fault::kLostFile:
      if (plan_.damaged.empty()) return false;
      Damage(fault);
      return true;
    default:
      return false;
  }
}

NodeMachine& Nemesis::DamagedNode() {
  NodeMachine& node = cluster_.node(plan_.damaged[random_.Below(plan_.damaged.size())]);
  node.disk_damaged = true;
  return node;
}

void Nemesis::Damage(Fault fault) {
  NodeMachine& node = DamagedNode();
  // Before it is a member, a node refuses a damaged log, which may be a single server's.
  if (!node.registry()) return;
  if (random_.Percent(70)) node.Kill();  // Otherwise the running process finds the damage.
  std::optional<std::string> path;
  const std::string part = plan_.Has("tiering") && random_.Percent(60) ? "/values/" : "/wal/";
  if (fault == Fault::kBitFlip) path = node.disk().FlipBit(part);
  if (fault == Fault::kLostSector) path = node.disk().LoseSector(part);
  if (fault == Fault::kLostFile) path = node.disk().LoseFile(part);
  if (!path) return;
  node.Note(std::string(NameOf(fault)) + " in " + *path);
}

bool Nemesis::StrikeTransfer() {
  uint32_t partition = 0;
  NodeMachine* leader = AnyLeader(partition);
  if (leader == nullptr) return false;
  std::vector<NodeMachine*> members;
  for (const auto& node : cluster_.nodes()) {
    if (node.get() != leader && node->replica(partition) != nullptr) members.push_back(node.get());
  }
  if (members.empty()) return false;
  const NodeMachine& to = *members[random_.Below(members.size())];
  leader->TransferLeadership(partition, to.self());
  if (MayCut() && random_.Percent(50)) {
    // The old leader does not learn the outcome of its handover.
    const Time soon = random_.Percent(50) ? 0 : static_cast<Time>(random_.Below(10 * kMillisecond));
    Later(soon, [this, seat = leader->seat()] { Deafen(seat); });
    HealLater(soon + Duration(3 * kSecond));
    LeaveAlone(ElectionTimeouts(1));
  }
  return true;
}

bool Nemesis::StrikeWork(Fault fault) {
  NodeMachine& node = AnyNode();
  switch (fault) {
    case Fault::kTransfer:
      return StrikeTransfer();
    case Fault::kForget: {
      // Enough nodes stay for every partition, and the control group, to have all its replicas.
      // With healing, one more may be dead. Three voters must stay to survive a damaged disk.
      const size_t dead = plan_.Has("healing") && !plan_.damaged.empty() ? 1 : 0;
      if (forgotten_ + dead + std::max(plan_.replicas, 3U) >= plan_.nodes) return false;
      const server::RegistryNode* member =
          node.registry() ? node.registry()->Find(node.self()) : nullptr;
      if (member == nullptr) return false;
      // The others know no other member to ask for admission.
      if (plan_.Has("growth") && node.seat() == 1 &&
          !std::ranges::all_of(cluster_.nodes(), &NodeMachine::has_joined))
        return false;
      ++forgotten_;
      Command(AnyNode(), {"CLUSTER", "FORGET", member->name});
      return true;
    }
    case Fault::kCheckpoint:
      node.StartCheckpoint(AnyPartition());
      return true;
    case Fault::kSetting:
      Command(node,
              {"CONFIG", "SET", "read-consistency", random_.Percent(50) ? "lease" : "readindex"});
      return true;
    default:
      return false;
  }
}

}  // namespace sim
