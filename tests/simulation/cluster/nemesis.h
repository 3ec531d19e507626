// Injects the planned faults into a simulated cluster, in sequence and overlapping. It repairs them
// all when it is stopped.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "tests/simulation/cluster/sim_cluster.h"
#include "tests/simulation/workloads/wire.h"

namespace sim {

class Nemesis final : private NodeObserver {
 public:
  // From now on it restarts each process that ends. The cluster must not run after its destruction.
  explicit Nemesis(SimCluster& cluster) : cluster_(cluster) { cluster.Observe(*this); }

  void Start();
  void Stop();  // Restores all processes, links and disks.

 private:
  // NodeObserver
  void OnEnded(NodeMachine& node) override;
  bool OnStep(const Step& step) override;
  void OnSlotsMoved(NodeMachine& node, const server::PartitionHost& source,
                    discovery::SlotEpoch epoch) override;

  void Count(Fault fault) { cluster_.Count("faults: " + std::string(NameOf(fault))); }
  void Command(NodeMachine& node, const Words& command);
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
  bool Ambush(const Step& step);
  bool OnChunk(const Step& step);
  void Fell(NodeMachine& node, uint32_t partition);
  bool Disturb(const Step& step);
  // Returns a function that runs work on the step's shard after a delay, unless the process has
  // ended by then.
  using Pass = std::function<void(Time delay, const std::function<void()>& work)>;
  Pass PassFor(const Step& step);
  // nemesis_rolling.cc
  void Roll();
  bool AwaitReplicas();  // False once the faults have ended.
  void StrikeOneNode(NodeMachine& node);
  void StrikeVolley();
  void OverflowLog(uint32_t partition, Time limit);
  void FillDisk(NodeMachine& node);
  void Operate(NodeMachine& node);
  bool Order(const Words& command);  // False if the cluster refuses it.
  // nemesis_absence.cc
  void BeginAbsence();
  void ContinueAbsence(Time until, bool cut_off);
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
  void LeaveAlone(Time time) { undisturbed_until_ = cluster_.now() + time; }
  Time ElectionTimeouts(uint64_t count) const {
    return static_cast<Time>(count * plan_.election_timeout_ms) * kMillisecond;
  }
  bool MayCut() const;  // This run may cut links.
  void Flap(NodeMachine& node, int times);
  void Damage(Fault fault);
  NodeMachine& DamagedNode();

  NodeMachine& AnyNode() { return *cluster_.nodes()[random_.Below(cluster_.nodes().size())]; }
  uint32_t AnyPartition();
  NodeMachine* AnyLeader(uint32_t& partition);
  Time Duration(Time max);  // Mostly short.
  void Later(Time delay, EventQueue::Work work);
  void Note(const std::string& what) { cluster_.journal.Note(Journal::kWorld, what); }
  void Calm();

  static constexpr Time kReturnsWithin = 30 * kSecond;  // From the end of a rolling fault.

  SimCluster& cluster_;
  const Plan& plan_ = cluster_.plan;
  Random random_{cluster_.random.Next()};
  bool stopped_ = false;
  uint64_t quality_changes_ = 0;
  Time undisturbed_until_ = 0;
  size_t forgotten_ = 0;
  NodeMachine* absent_ = nullptr;                      // It is not restarted.
  std::optional<server::StepRequest::Kind> ambushed_;  // The next such step causes a fault.
  enum class MoveStep { kNone, kChunk, kLastChunk, kDecision };
  MoveStep ambushed_move_ = MoveStep::kNone;
  uint64_t lost_steps_percent_ = 0;
};

}  // namespace sim
