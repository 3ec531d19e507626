// Checks the safety properties of Raft paper figure 3 against each group's whole history, after
// every flush of every replica.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "storage/keyspace/digest.h"
#include "tests/simulation/cluster/sim_node.h"

namespace sim {

class Invariants {
 public:
  // Returns the violation, or an empty string.
  std::string AfterFlush(SimNode& node, SimReplica& replica);
  // State machine safety: replicas that ran the same committed entries hold the same data. The
  // check scans all keys, so it runs only occasionally.
  std::string CheckState(SimNode& node, const SimReplica& replica);

  uint64_t elections() const { return elections_; }
  uint64_t committed() const { return committed_; }
  uint64_t states_compared() const { return states_compared_; }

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

  static std::optional<raft::Term> TermAt(const Group& group, const SimReplica& replica,
                                          raft::Index index);
  std::string CheckMemory(Group& group, SimNode& node, SimReplica& replica);
  std::string CheckLeader(Group& group, SimNode& node, SimReplica& replica);
  std::string CheckLog(Group& group, SimReplica& replica);
  std::string CheckEntry(Group& group, const raft::Core& core, raft::Index index);
  std::string CheckCommit(Group& group, SimReplica& replica);

  std::map<GroupId, Group> groups_;
  uint64_t elections_ = 0;
  uint64_t committed_ = 0;
  uint64_t states_compared_ = 0;
};

}  // namespace sim
