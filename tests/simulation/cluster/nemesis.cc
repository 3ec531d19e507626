#include "tests/simulation/cluster/nemesis.h"

#include <algorithm>

namespace sim {
namespace {

constexpr Time kDownMax = 4 * kSecond;
// Two machines differ by at most twice this value, which is within the lease's 10% margin.
constexpr uint64_t kDriftPpmMax = 40'000;

}  // namespace

void Nemesis::Later(Time delay, EventQueue::Work work) {
  environment_.queue.At(environment_.queue.now() + delay, [this, work = std::move(work)]() mutable {
    if (!stopped_) work();
  });
}

Time Nemesis::Duration(Time max) {
  const auto limit = static_cast<uint64_t>(random_.Percent(70) ? max / 4 : max);
  return static_cast<Time>(random_.Below(limit) + 1);
}

void Nemesis::Start() {
  if (environment_.plan.faults.Has(Fault::kRolling)) return AwaitReplicas(kReturnsWithin);
  if (environment_.plan.faults.Has(Fault::kClockDrift)) {
    for (const auto& node : environment_.nodes) {
      ++counts_[static_cast<size_t>(Fault::kClockDrift)];
      node->clock().set_drift_ppm(static_cast<int64_t>(random_.Below(2 * kDriftPpmMax)) -
                                  static_cast<int64_t>(kDriftPpmMax));
    }
  }
  if (!environment_.plan.faults.empty()) Later(Duration(2 * kSecond), [this] { Next(); });
  if (environment_.plan.transaction_clients > 0 || environment_.plan.moves_slots) NextStepFault();
}

void Nemesis::Next() {
  Fault fault = Fault::kCount;
  while (fault == Fault::kCount || !environment_.plan.faults.Has(fault)) {
    fault = static_cast<Fault>(random_.Below(kFaultKinds));
  }
  Strike(fault);
  if (random_.Percent(8)) Calm();  // Let the cluster recover occasionally.
  const Time rest = std::max<Time>(0, undisturbed_until_ - environment_.queue.now());
  Later(rest + Duration(environment_.plan.fault_pause_max), [this] { Next(); });
}

void Nemesis::Strike(Fault fault) {
  AimAtSteps(fault);
  const bool struck =
      StrikeNetwork(fault) || StrikeProcess(fault) || StrikeDisk(fault) || StrikeWork(fault);
  if (struck) ++counts_[static_cast<size_t>(fault)];
}

void Nemesis::Calm() {
  ++quality_changes_;
  environment_.network.Heal();
  environment_.network.set_quality(environment_.plan.network);
}

void Nemesis::Stop() {
  stopped_ = true;
  Note("faults stop");
  Calm();
  // Keep messages in order, as TCP does. Reordered chunks would restart a large snapshot forever.
  Network::Quality quality = environment_.plan.network;
  quality.ordered = true;
  environment_.network.set_quality(quality);
  for (const auto& node : environment_.nodes) {
    node->disk().faults() = {};
    node->disk().LosePowerAfter(0);
    node->disk_delay_min = node->disk_delay_max = 0;
    node->store().fault = nullptr;
  }
}

void Nemesis::OnProcessEnded(SimNode& node, bool machine_too) {
  BreakLinks(node);
  // The kernel closes a killed process's sockets. A machine that goes down just falls silent.
  if (!machine_too) {
    for (const auto& peer : environment_.nodes) {
      if (peer->seat() == node.seat()) continue;
      const auto soon = static_cast<Time>(random_.Between(100, 3000));
      environment_.queue.At(environment_.queue.now() + soon, [this, peer = peer.get(), &node] {
        if (environment_.network.IsCut(node.seat(), peer->seat())) return;
        peer->OnLinkBroken(node.seat());
      });
      environment_.queue.At(
          environment_.queue.now() + 20 * kMillisecond + soon, [this, peer = peer.get(), &node] {
            if (node.running() || environment_.network.IsCut(peer->seat(), node.seat())) return;
            peer->Suspect(node.seat());
          });
    }
  }
  StartLater(node, stopped_ ? kSecond : Duration(kDownMax));
}

void Nemesis::StartLater(SimNode& node, Time delay) {
  environment_.queue.At(environment_.queue.now() + delay, [&node] {
    if (!node.running()) node.Start();
  });
}

void Nemesis::BreakLinks(SimNode& node) {
  for (const auto& peer : environment_.nodes) {
    environment_.network.Break(node.seat(), peer->seat());
    environment_.network.Break(peer->seat(), node.seat());
  }
}

uint32_t Nemesis::AnyPartition() {
  uint32_t groups = 1;
  for (const auto& node : environment_.nodes) {
    if (node->running()) groups = std::max(groups, node->map().groups());
  }
  return static_cast<uint32_t>(random_.Below(groups));
}

SimNode* Nemesis::AnyLeader(uint32_t& partition) {
  partition = AnyPartition();
  return LeaderOf(partition);
}

SimNode* Nemesis::LeaderOf(uint32_t partition) {
  for (const auto& node : environment_.nodes) {
    const SimReplica* replica = node->replica(partition);
    if (replica != nullptr && replica->host->partition().serving()) return node.get();
  }
  return nullptr;
}

bool Nemesis::StrikeProcess(Fault fault) {
  SimNode& node = AnyNode();
  uint32_t partition = 0;
  switch (fault) {
    case Fault::kKill: {
      SimNode* leader = random_.Percent(50) ? AnyLeader(partition) : &node;
      if (leader == nullptr || !leader->running()) return false;
      leader->Kill();
      return true;
    }
    case Fault::kPowerLoss: {
      if (environment_.plan.sync_mode != storage::SyncMode::kAlways) {
        DamagedNode().LosePower();  // This may lose data, which only the damaged nodes may do.
        return true;
      }
      SimNode* leader = random_.Percent(30) ? AnyLeader(partition) : &node;
      if (leader == nullptr) return false;
      leader->LosePower();
      return true;
    }
    case Fault::kPowerLossAll:
      for (const auto& each : environment_.nodes) {
        if (random_.Percent(90)) each->LosePower();
      }
      return true;
    case Fault::kCrashAtChange: {
      const bool may_forget = environment_.plan.sync_mode != storage::SyncMode::kAlways;
      SimNode& crashes = may_forget ? DamagedNode() : node;
      if (!crashes.running()) return false;
      crashes.disk().LosePowerAfter(random_.Between(1, random_.Percent(50) ? 3 : 40));
      return true;
    }
    case Fault::kRestart:
      if (!node.running()) return false;
      node.Shutdown();
      return true;
    case Fault::kPause: {
      SimNode* leader = random_.Percent(60) ? AnyLeader(partition) : &node;
      if (leader == nullptr || !leader->running()) return false;
      const Time duration = Duration(3 * kSecond);
      environment_.journal.Note(leader->seat(),
                                "pauses for " + std::to_string(duration / kMillisecond) + " ms");
      leader->Pause(duration);
      if (MayCut() && random_.Percent(30)) {
        // After it resumes, it does not learn what happened meanwhile.
        Isolate(leader->seat());
        HealLater(duration + Duration(2 * kSecond));
      }
      return true;
    }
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
  SimNode& node = AnyNode();
  const Time duration = Duration(6 * kSecond);
  const auto note = [&](const std::string& what) { environment_.journal.Note(node.seat(), what); };
  switch (fault) {
    case Fault::kSlowDisk:
      note("its disk is slow");
      node.disk_delay_max = static_cast<Time>(random_.Between(10, 400)) * kMillisecond;
      Later(duration, [&node] { node.disk_delay_min = node.disk_delay_max = 0; });
      return true;
    case Fault::kStuckDisk:
      note("its disk is stuck");
      node.disk_delay_min = node.disk_delay_max = duration;
      Later(duration, [&node] { node.disk_delay_min = node.disk_delay_max = 0; });
      return true;
    case Fault::kWriteError:
      note("a write will fail");
      node.disk().faults().write_errors = 1;
      return true;
    case Fault::kSyncError:
      note("a sync will fail");
      node.disk().faults().sync_errors = 1;
      return true;
    case Fault::kReadError: {
      // A read error loses a replica, so a majority of each partition must be spared.
      if (environment_.plan.damaged.empty()) return false;
      SimNode& reader = DamagedNode();
      reader.disk_damaged = true;
      environment_.journal.Note(reader.seat(), "a read will fail");
      reader.disk().faults().read_errors = random_.Between(1, 3);
      return true;
    }
    case Fault::kNoSpace:
      note("its disk is full");
      node.disk().faults().no_space_to_create = true;
      node.disk().faults().no_space_to_write = random_.Percent(20);
      Later(duration, [&node] {
        node.disk().faults().no_space_to_create = node.disk().faults().no_space_to_write = false;
      });
      return true;
    case Fault::kStoreError:
      note("its checkpoints will fail");
      node.store().fault = [this](std::string_view operation) -> storage::Status {
        if (operation == "read" || !random_.Percent(20)) return {};
        return tl::unexpected(storage::Error{storage::Code::kIo, "no luck"});
      };
      Later(duration, [&node] { node.store().fault = nullptr; });
      return true;
    case Fault::kReplacedDisk:
      if (environment_.plan.damaged.empty()) return false;
      DamagedNode().ReplaceDisk();
      return true;
    case Fault::kBitFlip:
    case Fault::kLostSector:
    case Fault::kLostFile:
      if (environment_.plan.damaged.empty()) return false;
      Damage(fault);
      return true;
    default:
      return false;
  }
}

SimNode& Nemesis::DamagedNode() {
  const std::vector<uint64_t>& damaged = environment_.plan.damaged;
  return *environment_.nodes[damaged[random_.Below(damaged.size())] - 1];
}

void Nemesis::Damage(Fault fault) {
  SimNode& node = DamagedNode();
  if (random_.Percent(70)) node.Kill();  // Otherwise the running process finds the damage.
  std::optional<std::string> path;
  if (fault == Fault::kBitFlip) path = node.disk().FlipBit();
  if (fault == Fault::kLostSector) path = node.disk().LoseSector();
  if (fault == Fault::kLostFile) path = node.disk().LoseFile();
  if (!path) return;
  node.disk_damaged = true;
  environment_.journal.Note(node.seat(), std::string(NameOf(fault)) + " in " + *path);
}

bool Nemesis::StrikeTransfer() {
  uint32_t partition = 0;
  SimNode* leader = AnyLeader(partition);
  if (leader == nullptr) return false;
  std::vector<SimNode*> members;
  for (const auto& node : environment_.nodes) {
    if (node.get() != leader && node->replica(partition) != nullptr) members.push_back(node.get());
  }
  if (members.empty()) return false;
  const SimNode& to = *members[random_.Below(members.size())];
  if (!leader->TransferLeadership(partition, to.self())) return false;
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
  uint32_t partition = 0;
  if (fault == Fault::kTransfer) {
    return StrikeTransfer();
  }
  if (fault == Fault::kForget) {
    // Enough nodes stay for every partition to have all its replicas.
    if (forgotten_ + environment_.plan.replicas >= environment_.nodes.size()) return false;
    SimNode& node = AnyNode();
    if (!AnyNode().Forget(node.self())) return false;
    ++forgotten_;
    environment_.journal.Note(node.seat(), "is to be forgotten");
    return true;
  }
  if (fault == Fault::kCheckpoint) {
    partition = AnyPartition();
    return AnyNode().StartCheckpoint(partition);
  }
  if (fault == Fault::kSetting) return AnyNode().ChangeReads();
  return false;
}

}  // namespace sim
