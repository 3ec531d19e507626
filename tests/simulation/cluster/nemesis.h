// Injects the planned faults into a simulated cluster, in sequence and overlapping. It repairs them
// all when it is stopped.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "tests/simulation/cluster/fault_kind.h"
#include "tests/simulation/cluster/network.h"
#include "tests/simulation/cluster/sim_node.h"

namespace sim {

class Nemesis {
 public:
  struct Environment {
    EventQueue& queue;
    Journal& journal;
    const Plan& plan;
    Network& network;
    std::vector<std::unique_ptr<SimNode>>& nodes;
    // Describes a replica that has not returned and caught up, or returns an empty string.
    std::function<std::string()> missing_replica;
    std::function<void(const std::string& what)> violation;
  };

  Nemesis(const Environment& environment, uint64_t seed)
      : environment_(environment), random_(seed) {}

  void Start();
  void Stop();  // Restores all processes, links and disks.

  // Schedules the restart of a process that has ended for any reason.
  void OnProcessEnded(SimNode& node, bool machine_too);

  // See SimServer::Options::on_step.
  bool OnStep(SimNode& coordinator, uint32_t partition, server::Deferred& step);

  // The node is about to announce that the partition has decided a move.
  void OnSlotsMoved(SimNode& node, uint32_t partition);

  const FaultCounts& counts() const { return counts_; }

 private:
  void Next();
  void Strike(Fault fault);
  bool StrikeNetwork(Fault fault);
  bool StrikeProcess(Fault fault);
  bool StrikeDisk(Fault fault);
  bool StrikeWork(Fault fault);
  bool StrikeTransfer();
  // nemesis_steps.cc
  void NextStepFault();
  void AimAtSteps(Fault fault);
  bool Ambush(SimNode& coordinator, uint32_t partition, server::Deferred& step);
  bool OnChunk(SimNode& source, uint32_t target, server::Deferred& step);
  void Fell(SimNode& node, uint32_t partition);
  bool Disturb(SimNode& coordinator, uint32_t partition, server::Deferred& step);
  void PassLater(SimNode& node, std::function<void()> work, Time delay);
  // nemesis_rolling.cc
  void AwaitReplicas(Time deadline);
  void StrikeOneNode();
  // nemesis_network.cc
  void CutPartition();
  void CutRing();
  void CutBridge();
  void CutSome(bool one_way);
  void Isolate(Seat id);
  void Deafen(Seat id);  // The node can send but not receive.
  void Creep(Seat id, uint32_t partition);
  void HealLater(Time delay);
  // Suspends further faults, so that the current one can take effect.
  void LeaveAlone(Time time) { undisturbed_until_ = environment_.queue.now() + time; }
  Time ElectionTimeouts(uint64_t count) const {
    return static_cast<Time>(count * environment_.plan.election_timeout_ms) * kMillisecond;
  }
  bool MayCut() const;  // This run may cut links.
  void Flap(SimNode& node, int times);
  void BreakLinks(SimNode& node);
  void StartLater(SimNode& node, Time delay);
  void Damage(Fault fault);
  SimNode& DamagedNode();

  SimNode& AnyNode() { return *environment_.nodes[random_.Below(environment_.nodes.size())]; }
  uint32_t AnyPartition();
  SimNode* AnyLeader(uint32_t& partition);
  SimNode* LeaderOf(uint32_t partition);
  Time Duration(Time max);  // Mostly short.
  void Later(Time delay, EventQueue::Work work);
  void Note(const std::string& what) { environment_.journal.Note(Journal::kWorld, what); }
  void Calm();

  static constexpr Time kReturnsWithin = 30 * kSecond;  // From the end of a rolling fault.

  const Environment environment_;
  Random random_;
  FaultCounts counts_{};
  bool stopped_ = false;
  uint64_t quality_changes_ = 0;
  Time undisturbed_until_ = 0;
  size_t forgotten_ = 0;
  std::optional<server::StepRequest::Kind> ambushed_;  // The next such step causes a fault.
  enum class MoveStep { kNone, kChunk, kLastChunk, kDecision };
  MoveStep ambushed_move_ = MoveStep::kNone;
  uint64_t lost_steps_percent_ = 0;
};

}  // namespace sim
