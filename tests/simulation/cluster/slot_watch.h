// Checks the invariants of moving slots (docs/internals/slots.md), and counts the moves.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "storage/keyspace/digest.h"
#include "tests/simulation/cluster/move_counts.h"
#include "tests/simulation/cluster/sim_node.h"

namespace sim {

// The functions that return a string describe a violation, or return an empty one.
class SlotWatch {
 public:
  // The nodes must outlive this object.
  explicit SlotWatch(const std::vector<std::unique_ptr<SimNode>>& nodes) : nodes_(nodes) {}

  // At most one partition serves a slot.
  std::string AfterFlush(const SimNode& node, SimReplica& replica);
  // The target has the keys that the source had when it decided the move.
  std::string OnDecided(const server::PartitionHost& source, discovery::SlotEpoch epoch);
  // A replica's tallies count its foreign keys, and it holds no other key that it does not own.
  // This scans all keys.
  static std::string CheckKeys(const SimReplica& replica);
  // Describes what remains of the moves. At rest every slot has an owner that serves it.
  std::string WhatMoves(const discovery::PartitionMap& map) const;

  const MoveCounts& counts() const { return counts_; }

 private:
  bool ServesSlots(const SimReplica& replica) const;
  void NoteArrivals(SimReplica& replica);
  std::string FindSecondOwner(const SimNode& node, const SimReplica& replica) const;

  const std::vector<std::unique_ptr<SimNode>>& nodes_;
  std::map<GroupId, raft::Term> newest_terms_;  // In which a replica has served.
  // By move: what its target held after each chunk that claimed to be the last.
  std::map<discovery::SlotEpoch, std::vector<storage::KeyspaceDigest>> arrivals_;
  std::set<discovery::SlotEpoch> decided_;
  std::set<uint64_t> attempts_;
  MoveCounts counts_;
};

}  // namespace sim
