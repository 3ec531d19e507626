// The long absences of Nemesis: amid the other faults, one node at a time is down or cut off for
// about as long as the cluster takes to rebuild its replicas.
#include "tests/simulation/cluster/nemesis.h"

namespace sim {

void Nemesis::BeginAbsence() {
  absent_ = &AnyNode();
  absent_->Note("stays away");
  const bool cut_off = MayCut() && random_.Percent(50);
  if (!cut_off) absent_->Kill();
  // Each restart of another node would postpone the verdict.
  if (random_.Percent(70)) LeaveAlone(6 * kSecond);
  ContinueAbsence(cluster_.now() + cluster_.Between(7 * kSecond, 14 * kSecond), cut_off);
}

void Nemesis::ContinueAbsence(Time until, bool cut_off) {
  if (!stopped_ && cluster_.now() < until) {
    if (cut_off) cluster_.network.Isolate(absent_->seat());  // The end of any cut heals all links.
    return cluster_.After(5 * kMillisecond, [=, this] { ContinueAbsence(until, cut_off); });
  }
  NodeMachine& node = *std::exchange(absent_, nullptr);
  const server::Registry* registry = cluster_.NewestRegistry();
  const server::RegistryNode* member = registry == nullptr ? nullptr : registry->Find(node.self());
  const bool is_dead = member != nullptr && member->state == server::RegistryNode::State::kDead;
  cluster_.Count(is_dead ? "healing: returns of dead nodes" : "healing: earlier returns");
  if (cut_off) cluster_.network.Heal();
  if (!node.running()) node.Start();
  Later(Duration(4 * kSecond), [this] { BeginAbsence(); });
}

}  // namespace sim
