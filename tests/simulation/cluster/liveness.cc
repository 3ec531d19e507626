#include "tests/simulation/cluster/liveness.h"

#include <algorithm>
#include <utility>

#include "raft/core/quorum.h"

namespace sim {
namespace {

const raft::Replica& RaftOf(const NodeMachine& node, uint32_t partition) {
  return node.replica(partition)->host->replica();
}

bool Runs(const NodeMachine& node, uint32_t partition) {
  const WatchedReplica* replica = node.replica(partition);
  return replica != nullptr && !node.paused() && replica->host->partition().started();
}

// The member with the most complete log can win with the members' votes alone.
bool CanElect(uint32_t partition, const std::vector<const NodeMachine*>& members) {
  const auto core = [&](const NodeMachine* member) -> const raft::Core& {
    return RaftOf(*member, partition).core();
  };
  const NodeMachine* const best = *std::ranges::max_element(
      members, {}, [&](const NodeMachine* member) { return core(member).last(); });
  return raft::IsQuorum(core(best).configuration(), [&](raft::NodeId voter) {
    return std::ranges::any_of(
        members, [&](const NodeMachine* member) { return core(member).id() == voter; });
  });
}

}  // namespace

std::string Liveness::Check(Time now) {
  for (uint32_t partition = 0; partition <= plan_.groups_max(); ++partition) {
    const bool is_control = partition == plan_.groups_max();
    std::string fault = CheckGroup(is_control ? server::kControlGroup : partition, now);
    if (!fault.empty()) return fault;
  }
  return "";
}

// A leader exists that a majority answers. It may still have to apply its log, or to send a
// snapshot, before it serves: the end of a run checks that it does.
bool Liveness::IsLed(uint32_t partition) const {
  return std::ranges::any_of(nodes_, [&](const std::unique_ptr<NodeMachine>& node) {
    if (!Runs(*node, partition)) return false;
    const raft::Core& core = RaftOf(*node, partition).core();
    return core.role() == raft::Role::kLeader &&
           raft::IsQuorum(core.configuration(),
                          [&](raft::NodeId voter) { return core.IsActive(voter); });
  });
}

Liveness::Members Liveness::Voters(uint32_t partition) const {
  Members voters;
  for (const std::unique_ptr<NodeMachine>& node : nodes_) {
    if (!Runs(*node, partition)) continue;
    const raft::Core& core = RaftOf(*node, partition).core();
    if (core.configuration().IsVoter(core.id())) voters.push_back(node.get());
  }
  return voters;
}

bool Liveness::Hears(const NodeMachine& to, const NodeMachine& from) const {
  return !network_.IsCut(from.seat(), to.seat()) && !network_.IsHeldUp(from.seat(), to.seat());
}

// All members hear each other, and no other voter reaches only some of them: it could win votes
// there, or call for elections, again and again.
bool Liveness::IsUndisturbed(const Members& members, const Members& voters) const {
  return std::ranges::all_of(voters, [&](const NodeMachine* voter) {
    const bool is_member = std::ranges::find(members, voter) != members.end();
    return std::ranges::all_of(members, [&](const NodeMachine* member) {
      if (member == voter) return true;
      if (is_member) return Hears(*member, *voter) && Hears(*voter, *member);
      return network_.IsCut(voter->seat(), member->seat()) &&
             network_.IsCut(member->seat(), voter->seat());
    });
  });
}

std::string Liveness::CheckGroup(uint32_t partition, Time now) {
  std::map<uint64_t, Wait>& waits = waits_[partition];
  const std::map<uint64_t, Wait> before = std::exchange(waits, {});
  if (network_.quality() != plan_.network || IsLed(partition)) return "";
  const Members voters = Voters(partition);
  const bool is_able = std::ranges::none_of(voters, [&](const NodeMachine* voter) {
    return voter->has_disk_fault() || voter->faults.cpu_delay_max > 0 ||
           RaftOf(*voter, partition).rebuilding();
  });
  if (!is_able) return "";
  for (uint64_t chosen = 1; chosen < uint64_t{1} << voters.size(); ++chosen) {
    uint64_t seats = 0;
    Wait wait{.began = now};
    Members members;
    for (size_t i = 0; i < voters.size(); ++i) {
      if (((chosen >> i) & 1) == 0) continue;
      members.push_back(voters[i]);
      seats |= uint64_t{1} << voters[i]->seat();
      wait.incarnations += voters[i]->incarnation();
    }
    if (!CanElect(partition, members) || !IsUndisturbed(members, voters)) continue;
    const auto found = before.find(seats);
    if (found != before.end() && found->second.incarnations == wait.incarnations)
      wait = found->second;
    waits[seats] = wait;
    longest_ = std::max(longest_, now - wait.began);
    if (now - wait.began <= Limit()) continue;
    std::string text = "partition " + std::to_string(partition) + " has had no leader for " +
                       std::to_string((now - wait.began) / kMillisecond) + " ms, though nodes";
    for (const NodeMachine* member : members) text += " " + std::to_string(member->seat());
    return text + " are a majority and hear each other";
  }
  return "";
}

// A follower campaigns after at most 1.6 election timeouts; a leader that lost its majority waits
// one more (Core::CheckQuorum), and may be the only one whose log is complete enough to win. Each
// split vote takes up to 0.6 more: the limit has room for several.
Time Liveness::Limit() const {
  const auto timeout = static_cast<Time>(plan_.election_timeout_ms) * kMillisecond;
  return 5 * timeout + 10 * plan_.hardware.sync_max + 10 * plan_.network.delay_max;
}

}  // namespace sim
