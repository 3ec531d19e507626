// Checks the safety properties of Raft paper figure 3 against each group's whole history, after
// every flush of every replica.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "storage/keyspace/digest.h"
#include "tests/simulation/cluster/node_machine.h"

namespace sim {

class Invariants {
 public:
  explicit Invariants(World& world) : world_(world) {}

  // Returns the violation, or an empty string.
  std::string AfterFlush(NodeMachine& node, WatchedReplica& replica);
  // State machine safety: replicas that ran the same committed entries hold the same data. The
  // check scans all keys, so it runs only occasionally.
  std::string CheckState(NodeMachine& node, const WatchedReplica& replica);

 private:
  struct Leader {
    Seat node;
    uint64_t incarnation;
  };
  struct Proposed {  // An entry that some log has held at this index.
    raft::Term term;
    raft::Term term_before;
    uint64_t hash;
  };
  struct Committed {
    raft::Term term;
    raft::Term committed_in;  // The term whose leader committed it.
  };
  struct State {
    storage::KeyspaceDigest digest;
    Seat node;
  };
  struct Stored {
    uint64_t incarnation = 0;
    raft::Index last = 0;
  };
  struct Group {
    std::map<raft::NodeId, Stored> stored;
    std::map<raft::Term, Leader> leaders;
    std::vector<std::vector<Proposed>> proposed;  // By index.
    std::vector<Committed> committed;             // By index, less one.
    std::map<raft::Index, State> states;
  };

  static std::optional<raft::Term> TermAt(const Group& group, const WatchedReplica& replica,
                                          raft::Index index);
  std::string CheckMemory(Group& group, NodeMachine& node, WatchedReplica& replica);
  std::string CheckLeader(Group& group, NodeMachine& node, WatchedReplica& replica);
  std::string CheckLog(Group& group, WatchedReplica& replica);
  std::string CheckEntry(Group& group, const raft::Core& core, raft::Index index);
  static void CommitBefore(Group& group, raft::Position last, raft::Term committed_in);
  std::string CheckCommit(Group& group, WatchedReplica& replica);

  World& world_;
  std::map<GroupId, Group> groups_;
};

}  // namespace sim
