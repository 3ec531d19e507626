#include "server/cluster/quorum_recovery.h"

#include <algorithm>

#include "raft/core/quorum.h"
#include "server/cluster/control_ring.h"

namespace server {
namespace {

class Group {
 public:
  Group(const Registry& registry, const ControlFacts& facts, uint32_t partition)
      : registry_(registry),
        facts_(facts),
        partition_(partition),
        place_(*registry.PlaceOf(partition)) {}

  // The log whose last entry is of the newest term, and then the longest, has all that any of them
  // knows to be acknowledged (Raft paper §5.4.1), be it of a lost replica or of a sound one.
  std::optional<Remains> Find() const {
    Furthest furthest;
    raft::NodeId heir = raft::kNobody;
    for (const raft::NodeId replica : place_.replicas) {
      if (IsRemoved(replica)) {
        const raft::NodeId next = NodeOnSeat(registry_, registry_.Find(replica)->seat);
        if (FactsOf(next) != nullptr) heir = next;
      } else if (!Compare(replica, furthest)) {
        return std::nullopt;
      }
    }
    // All disks that should have it are gone. Where the group had gone on alone from one of them,
    // those that had not joined it yet have older data still.
    const bool looks_back = furthest.remains.home == raft::kNobody;
    if ((looks_back || furthest.some_are_sound) && !AllWereHeard()) return std::nullopt;
    for (const raft::NodeId replica : place_.past) {
      if (looks_back && HasReport(replica) && !Compare(replica, furthest)) return std::nullopt;
    }
    if (furthest.some_are_sound && AnyMayMeet(furthest.remains.reaches)) return std::nullopt;
    Remains remains = furthest.remains;
    if (remains.home == raft::kNobody) remains.home = heir;
    if (remains.home == raft::kNobody) return std::nullopt;
    return remains;
  }

 private:
  struct Furthest {
    Remains remains;
    bool some_are_sound = false;
  };
  // False: it has not said yet how far it reaches.
  bool Compare(raft::NodeId replica, Furthest& furthest) const {
    const LostReplica* lost = LostReport(replica);
    const StrandedReplica* sound = lost == nullptr ? SoundReport(replica) : nullptr;
    if (lost == nullptr && sound == nullptr) return false;
    const raft::Position last = lost != nullptr ? lost->last : sound->what.last;
    if (last == kUnknownPosition) return false;
    Remains& remains = furthest.remains;
    furthest.some_are_sound = furthest.some_are_sound || sound != nullptr;
    // Among equals a sound one, which need not be read back from a disk.
    const bool further = last > remains.reaches || (last == remains.reaches && sound != nullptr);
    if (remains.home == raft::kNobody || further) remains = {NodeOf(replica), last};
    return true;
  }
  bool HasReport(raft::NodeId replica) const {
    return LostReport(replica) != nullptr || SoundReport(replica) != nullptr;
  }

  bool IsRemoved(raft::NodeId replica) const {
    const RegistryNode* node = registry_.Find(replica);
    return node != nullptr && node->state == RegistryNode::State::kRemoved;
  }
  // Of the node of this replica; null unless it is connected.
  const NodeFacts* FactsOf(raft::NodeId replica) const {
    const RegistryNode* node = registry_.Find(replica);
    if (node == nullptr) return nullptr;
    const auto found =
        std::find_if(facts_.nodes.begin(), facts_.nodes.end(),
                     [&](const NodeFacts& facts) { return facts.name == node->name; });
    return found != facts_.nodes.end() && found->connected ? &*found : nullptr;
  }
  template <typename Report>
  const Report* Find(const std::vector<Report>& reports, raft::NodeId replica) const {
    const auto found = std::find_if(reports.begin(), reports.end(), [&](const Report& report) {
      return report.partition == partition_ && report.generation == GenerationOf(replica);
    });
    return found == reports.end() ? nullptr : &*found;
  }
  const LostReplica* LostReport(raft::NodeId replica) const {
    const NodeFacts* facts = FactsOf(replica);
    return facts == nullptr ? nullptr : Find(facts->lost, replica);
  }
  const StrandedReplica* SoundReport(raft::NodeId replica) const {
    const NodeFacts* facts = FactsOf(replica);
    return facts == nullptr ? nullptr : Find(facts->stranded, replica);
  }

  // A node that had a replica once may have it still, and be a member that the others forgot.
  bool AllWereHeard() const {
    return std::all_of(place_.past.begin(), place_.past.end(), [this](raft::NodeId replica) {
      return IsRemoved(replica) || FactsOf(replica) != nullptr;
    });
  }

  // Whether a sound replica knows of members that could still elect a leader, or one that is to go
  // has more than those that are to stay.
  bool AnyMayMeet(const raft::Position& reaches) const {
    return std::any_of(facts_.nodes.begin(), facts_.nodes.end(), [&](const NodeFacts& node) {
      return node.connected && std::any_of(node.stranded.begin(), node.stranded.end(),
                                           [&](const StrandedReplica& sound) {
                                             return sound.partition == partition_ &&
                                                    (sound.what.last > reaches || MayMeet(sound));
                                           });
    });
  }
  bool MayMeet(const StrandedReplica& sound) const {
    return raft::IsQuorum(sound.what.members,
                          [this](raft::NodeId voter) { return !IsGone(voter); });
  }
  // Will certainly not vote again: its node was removed, or says that it is lost, or knows that
  // another one is to take its place, and wipes it.
  bool IsGone(raft::NodeId voter) const {
    if (IsRemoved(voter)) return true;
    const NodeFacts* facts = FactsOf(voter);
    if (facts == nullptr) return false;
    if (Find(facts->lost, voter) != nullptr) return true;
    const raft::NodeId now = place_.ReplicaOn(NodeOf(voter));
    return now != raft::kNobody && GenerationOf(now) > GenerationOf(voter) &&
           facts->registry >= place_.since;
  }

  const Registry& registry_;
  const ControlFacts& facts_;
  const uint32_t partition_;
  const RegistryPlace& place_;
};

}  // namespace

std::optional<Remains> FindRemains(const Registry& registry, const ControlFacts& facts,
                                   uint32_t partition) {
  return Group(registry, facts, partition).Find();
}

}  // namespace server
