// A model of the Raft groups of a large cluster. A group is its voters, its leader and the bytes
// that joining replicas still lack. It has no log and sends no messages.
//
// An election takes kElectionMs and a handover no time. A leader copies the whole partition to each
// joining replica, and all copies of one node share its bandwidth equally. Nothing else limits a
// copy: neither the receiver, nor a disk, nor the writes of clients.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <vector>

#include "server/partition/replica/replica_id.h"

namespace scale {

class ModelGroups {
 public:
  static constexpr uint64_t kElectionMs = 600;

  struct Options {
    uint64_t partition_bytes = 0;
    uint64_t bytes_per_second = 0;  // rebalance-bandwidth
  };
  // `node` is the node to tell.
  struct Events {
    std::function<void(raft::NodeId node, uint32_t group, raft::NodeId leader, raft::Term)> leader;
    std::function<void(raft::NodeId node, uint32_t group, raft::Term, uint64_t revision)> settled;
  };

  // A running replica, with the members that its node has asked for.
  struct Host {
    std::vector<raft::NodeId> wanted;
    uint64_t revision = 0;
  };
  struct Group {
    std::map<raft::NodeId, Host> hosts;  // By replica id.
    std::set<raft::NodeId> voters;
    raft::NodeId leader = raft::kNobody;  // A replica id.
    raft::NodeId successor = raft::kNobody;
    raft::Term term = 0;
    uint64_t election_ends_ms = 0;
    uint64_t settled = 0;  // The revision that the leader has reported in this term.
    std::set<raft::NodeId> joining;
    uint64_t bytes_left = 0;

    size_t running_voters() const;
    bool has_majority() const { return running_voters() > voters.size() / 2; }
  };

  ModelGroups(const Options& options, Events events);

  // These take the ids of replicas.
  void Open(uint32_t group, raft::NodeId replica, const std::vector<raft::NodeId>& founders);
  void Transfer(uint32_t group, raft::NodeId replica) { groups_.at(group).successor = replica; }
  // These take the ids of nodes.
  void Want(uint32_t group, raft::NodeId node, const Host& host);
  void Close(uint32_t group, raft::NodeId node);
  void CloseAll(raft::NodeId node);

  void Step(uint64_t now_ms, uint64_t step_ms);

  const std::map<uint32_t, Group>& all() const { return groups_; }
  raft::NodeId LeaderOf(uint32_t group) const;  // A node id, or kNobody.
  size_t copies() const { return copies_; }     // Of partitions, completed.

 private:
  void Elect(uint32_t id, Group& group, uint64_t now_ms);
  void SetLeader(uint32_t id, Group& group, raft::NodeId replica) const;
  bool ChangeMembers(uint32_t id, Group& group);

  const Options options_;
  const Events events_;
  std::map<uint32_t, Group> groups_;
  size_t copies_ = 0;
};

}  // namespace scale
